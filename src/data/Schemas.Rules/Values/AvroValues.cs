using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;

namespace Milena.Schemas.Rules;

/// <summary>
/// Converts Avro data. A logical type becomes its underlying type, an enum its symbol, and a union its value without a
/// wrapper.
/// </summary>
internal sealed class AvroValues(AvroSchema schema) : DataValues(schema.CreateJsonCodec())
{
    private const int MaxDepth = SchemaText.MaxDepth;

    private static readonly ConditionalWeakTable<AvroField, FieldLabel> Labels = [];

    private readonly AvroType _type = schema.Type;

    /// <summary>The parts of a <see cref="FieldContext"/> that are the same for every record.</summary>
    private sealed record FieldLabel(string FullName, IReadOnlyList<string> Tags);

    public override object? Read(ReadOnlySpan<byte> data)
    {
        var decoder = new AvroDecoder(data);
        var value = Read(_type, ref decoder, 0);
        if (decoder.Remaining != 0)
        {
            throw new FormatException($"Behind the value stand {decoder.Remaining} more bytes.");
        }

        return value;
    }

    public override void Write(object? value, IBufferWriter<byte> destination)
    {
        var encoder = new AvroEncoder(destination);
        Write(_type, value, ref encoder, 0);
        encoder.Flush();
    }

    public override object? ChangeFields(object? value, FieldChange change) => ChangeFields(_type, value, change, null);

    public override void CheckFields(object? value, FieldCheck check) => CheckFields(_type, value, check, "$");

    private static void CheckFields(AvroType type, object? value, FieldCheck check, string path)
    {
        switch (type.Kind, value)
        {
            case (AvroKind.Union, _) when InferBranch(type, value) is >= 0 and var branch:
                CheckFields(type.Parts[branch], value, check, path);
                break;
            case (AvroKind.Array, IReadOnlyList<object?> list):
                for (var i = 0; i < list.Count; i++)
                {
                    CheckFields(type.Parts[0], list[i], check, $"{path}[{i}]");
                }

                break;
            case (AvroKind.Map, ValueMap map):
                foreach (var (key, item) in map)
                {
                    CheckFields(type.Parts[0], item, check, $"{path}.{key}");
                }

                break;
            case (AvroKind.Record, ValueMap record):
                check(FieldRules.Of(type.Properties), record, path);
                foreach (var field in type.Fields)
                {
                    if (record[field.Name] is { } member)
                    {
                        check(FieldRules.Of(field.Properties), member, $"{path}.{field.Name}");
                        CheckFields(field.Type, member, check, $"{path}.{field.Name}");
                    }
                }

                break;
        }
    }

    private static object? Read(AvroType type, ref AvroDecoder from, int depth)
    {
        if (depth > MaxDepth)
        {
            throw new FormatException($"Values are nested more than {MaxDepth} levels deep.");
        }

        if (type is { Kind: AvroKind.Fixed, Size: 0 } or { Kind: AvroKind.Record, Fields.Count: 0 })
        {
            // These take no bytes, so only the decoder's count limits their number.
            from.ReadNull();
        }

        switch (type.Kind)
        {
            case AvroKind.Fixed:
                return from.ReadFixed(type.Size).ToArray();
            case AvroKind.Union:
                return Read(type.Parts[from.ReadBranch(type.Parts.Count)], ref from, depth + 1);
            case AvroKind.Record:
                var record = new ValueMap(type.Name!.Full);
                foreach (var field in type.Fields)
                {
                    ReadMember(record, field.Name, field.Type, ref from, depth + 1);
                }

                return record;
            case AvroKind.Array:
                var list = new UnionList();
                for (var left = from.ReadBlock(); left > 0; left = from.ReadBlock())
                {
                    for (; left > 0; left--)
                    {
                        var item = ReadWithBranch(type.Parts[0], ref from, depth + 1, out var branch);
                        list.Add(item, type.Parts[0], branch);
                    }
                }

                return list;
            case AvroKind.Map:
                var map = new ValueMap();
                for (var left = from.ReadBlock(); left > 0; left = from.ReadBlock())
                {
                    for (; left > 0; left--)
                    {
                        ReadMember(map, Encoding.UTF8.GetString(from.ReadString()), type.Parts[0], ref from, depth + 1);
                    }
                }

                return map;
            default:
                return WidenNumber(AvroValueReader.ReadScalar(type, ref from));
        }
    }

    private static void ReadMember(ValueMap map, string name, AvroType type, ref AvroDecoder from, int depth)
    {
        map[name] = ReadWithBranch(type, ref from, depth, out var branch);
        if (branch >= 0)
        {
            map.RememberBranch(name, type, branch);
        }
    }

    /// <param name="branch">The branch of a union, if it cannot be inferred from the value; otherwise -1.</param>
    private static object? ReadWithBranch(AvroType type, ref AvroDecoder from, int depth, out int branch)
    {
        branch = -1;
        if (type.Kind != AvroKind.Union)
        {
            return Read(type, ref from, depth);
        }

        var written = from.ReadBranch(type.Parts.Count);
        var value = Read(type.Parts[written], ref from, depth + 1);
        branch = InferBranch(type, value) == written ? -1 : written;
        return value;
    }

    /// <param name="branch">The branch of a union; -1 to infer it from the value.</param>
    private static void WriteWithBranch(AvroType type, object? value, int branch, ref AvroEncoder to, int depth)
    {
        if (branch < 0)
        {
            Write(type, value, ref to, depth);
            return;
        }

        to.WriteBranch(branch);
        Write(type.Parts[branch], value, ref to, depth + 1);
    }

    private static void Write(AvroType type, object? value, ref AvroEncoder to, int depth)
    {
        if (depth > MaxDepth)
        {
            throw new FormatException($"Values are nested more than {MaxDepth} levels deep.");
        }

        RuleBudget.SpendOnShallow(value);
        switch (type.Kind, value)
        {
            case (AvroKind.Null, null):
                to.WriteNull();
                break;
            case (AvroKind.Boolean, bool flag):
                to.WriteBoolean(flag);
                break;
            case (AvroKind.Int or AvroKind.Long, long or ulong) when TryGetInteger(type.Kind, value, out var number):
                to.WriteLong(number);
                break;
            case (AvroKind.Float, long or ulong or double):
                to.WriteFloat(Convert.ToSingle(value, System.Globalization.CultureInfo.InvariantCulture));
                break;
            case (AvroKind.Double, long or ulong or double):
                to.WriteDouble(Convert.ToDouble(value, System.Globalization.CultureInfo.InvariantCulture));
                break;
            case (AvroKind.String, string text):
                to.WriteString(text);
                break;
            case (AvroKind.Bytes, byte[] bytes):
                to.WriteBytes(bytes);
                break;
            case (AvroKind.Fixed, byte[] bytes) when bytes.Length == type.Size:
                if (bytes.Length == 0)
                {
                    to.WriteNull();
                }

                to.WriteFixed(bytes);
                break;
            case (AvroKind.Enum, string symbol) when type.FindSymbol(symbol) is >= 0 and var index:
                to.WriteLong(index);
                break;
            case (AvroKind.Union, _) when InferBranch(type, value) is >= 0 and var branch:
                to.WriteBranch(branch);
                Write(type.Parts[branch], value, ref to, depth + 1);
                break;
            case (AvroKind.Record, ValueMap record):
                WriteRecord(type, record, ref to, depth);
                break;
            case (AvroKind.Array, IReadOnlyList<object?> list):
                to.BeginItems(list.Count);
                var items = list as UnionList;
                for (var i = 0; i < list.Count; i++)
                {
                    WriteWithBranch(
                        type.Parts[0], list[i], items?.FindBranch(i, type.Parts[0]) ?? -1, ref to, depth + 1);
                }

                to.EndItems();
                break;
            case (AvroKind.Map, ValueMap map):
                to.BeginItems(map.Count);
                foreach (var (key, item) in map)
                {
                    to.WriteString(key as string ?? throw new FormatException($"The key {key} of a map is no string."));
                    WriteWithBranch(type.Parts[0], item, map.FindBranch(key, type.Parts[0], item), ref to, depth + 1);
                }

                to.EndItems();
                break;
            default:
                throw new FormatException(
                    $"A value of the type {CelType.Of(value).Name} is none of the type '{type.BranchName}'.");
        }
    }

    private static void WriteRecord(AvroType type, ValueMap record, ref AvroEncoder to, int depth)
    {
        if (record.Keys.FirstOrDefault(key => key is not string name || type.FindField(name) < 0) is { } unknown)
        {
            throw new FormatException($"The record '{type.BranchName}' has no field '{unknown}'.");
        }

        if (type.Fields.Count == 0)
        {
            to.WriteNull();
        }

        foreach (var field in type.Fields)
        {
            if (!record.TryGetValue(field.Name, out var value))
            {
                to.WriteFixed(field.DefaultData);
            }
            else
            {
                WriteWithBranch(field.Type, value, record.FindBranch(field.Name, field.Type, value), ref to, depth + 1);
            }
        }
    }

    private static bool TryGetInteger(AvroKind kind, object? value, out long number)
    {
        switch (value)
        {
            case long signed:
                number = signed;
                break;
            case ulong unsigned when unsigned <= long.MaxValue:
                number = (long)unsigned;
                break;
            default:
                number = 0;
                return false;
        }

        return kind == AvroKind.Long || number is >= int.MinValue and <= int.MaxValue;
    }

    /// <summary>
    /// Infers the union branch of a value: for a record from its name, for other values from their type. -1 if no
    /// branch fits.
    /// </summary>
    private static int InferBranch(AvroType union, object? value)
    {
        var best = -1;
        for (var i = 0; i < union.Parts.Count; i++)
        {
            var part = union.Parts[i];
            switch (part.Kind, value)
            {
                case (AvroKind.Null, null) or (AvroKind.Boolean, bool) or (AvroKind.Double, double)
                    or (AvroKind.String, string) or (AvroKind.Bytes, byte[]):
                case (AvroKind.Int or AvroKind.Long, long or ulong) when TryGetInteger(part.Kind, value, out _):
                case (AvroKind.Record, ValueMap { Name: { } name }) when name == part.BranchName:
                case (AvroKind.Array, IReadOnlyList<object?>):
                case (AvroKind.Map, ValueMap { Name: null }):
                    return i;
                case (AvroKind.Enum, string symbol) when part.HasSymbol(symbol):
                case (AvroKind.Fixed, byte[] bytes) when bytes.Length == part.Size:
                case (AvroKind.Record, ValueMap record) when record.Keys.All(
                    key => key is string field && part.FindField(field) >= 0):
                case (AvroKind.Float or AvroKind.Double, long or ulong or double):
                    // These can hold the value, but a later branch may be of exactly its type.
                    if (best < 0)
                    {
                        best = i;
                    }

                    break;
            }
        }

        return best;
    }

    private static FieldLabel CreateLabel(AvroField field, AvroType record) =>
        new($"{record.Name!.Full}.{field.Name}", ReadTags(field));

    private static object? ChangeFields(AvroType type, object? value, FieldChange change, FieldContext? place)
    {
        // The value may be the result of another rule, and can then be nested to any depth.
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        switch (type.Kind, value)
        {
            case (AvroKind.Union, _):
                var branch = InferBranch(type, value);
                return branch < 0 ? value : ChangeFields(type.Parts[branch], value, change, place);
            case (AvroKind.Array, IReadOnlyList<object?> list):
                var items = list as UnionList;
                var changed = new UnionList();
                for (var i = 0; i < list.Count; i++)
                {
                    var item = ChangeWithBranch(
                        type.Parts[0],
                        list[i],
                        items?.FindBranch(i, type.Parts[0]) ?? -1,
                        change,
                        place,
                        out var itemBranch);
                    changed.Add(item, type.Parts[0], itemBranch);
                }

                return changed;
            case (AvroKind.Map, ValueMap map):
                foreach (var key in map.Keys.ToList())
                {
                    ChangeMember(map, key, type.Parts[0], change, place);
                }

                return map;
            case (AvroKind.Record, ValueMap record):
                if (place is not null)
                {
                    change(place with { TypeName = FieldContext.Record }, record);
                }

                foreach (var field in type.Fields.Where(field => record.ContainsKey(field.Name)))
                {
                    var (fullName, tags) = Labels.GetOrAdd(field, CreateLabel, type);
                    var within = new FieldContext(record, fullName, field.Name, "", tags);
                    ChangeMember(record, field.Name, field.Type, change, within);
                }

                return record;
            default:
                return place is null
                    ? value
                    : change(place with { TypeName = type.KindName.ToUpperInvariant() }, value);
        }
    }

    private static void ChangeMember(ValueMap map, object name, AvroType type, FieldChange change, FieldContext? place)
    {
        var before = map[name];
        map[name] = ChangeWithBranch(type, before, map.FindBranch(name, type, before), change, place, out var branch);
        if (branch >= 0)
        {
            map.RememberBranch(name, type, branch);
        }
    }

    /// <param name="known">The union branch of the value, if it cannot be inferred; otherwise -1.</param>
    /// <param name="branch">The same for the new value.</param>
    private static object? ChangeWithBranch(
        AvroType type, object? value, int known, FieldChange change, FieldContext? place, out int branch)
    {
        var changed = ChangeFields(known < 0 ? type : type.Parts[known], value, change, place);
        branch = changed?.GetType() == value?.GetType() ? known : -1;
        return changed;
    }

    private static IReadOnlyList<string> ReadTags(AvroField field) =>
        field.Properties.TryGetValue("confluent:tags", out var tags) ? [.. tags.Items.Select(tag => tag.Text)] : [];
}
