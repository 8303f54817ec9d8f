using System.Buffers;

using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;

namespace Milena.Schemas.Rules;

/// <summary>Converts Protobuf messages. An enum becomes its number, and an unset field has its default value.</summary>
/// <remarks>
/// Messages are read and written through their JSON form, which the codec validates against the schema.
/// A map field's message is its entry type, in which <c>Fields[0]</c> is the key and <c>Fields[1]</c> the value.
/// </remarks>
internal sealed class ProtobufValues(ProtoShapes shapes, ProtoShape shape, IJsonCodec codec) : DataValues(codec)
{
    /// <summary>
    /// The text length of a timestamp with six fractional digits. Protobuf writes three, six or nine digits and .NET
    /// keeps only seven, so a longer text must be remembered in <see cref="ExactTexts"/>.
    /// </summary>
    private const int ExactTimeLength = 27;

    private readonly IJsonCodec _codec = codec;
    private readonly ProtoJsonReader _reader = new(shapes, shape, showsDefaults: false);

    /// <exception cref="FormatException">The schema has no message with that name.</exception>
    public static ProtobufValues Of(ProtobufSchema schema, ProtoShape message)
    {
        var messageShape = schema.Shapes.Find(message.Name)
            ?? throw new FormatException($"The schema has no message '{message.Name}'.");
        return new ProtobufValues(schema.Shapes, messageShape, new ProtoJsonCodec(schema.Shapes, messageShape));
    }

    public override object? Read(ReadOnlySpan<byte> data)
    {
        using var document = ReadJson(_reader, data);
        return ReadMessage(shape, document.RootElement);
    }

    public override void Write(object? value, IBufferWriter<byte> destination) => WriteJson(_codec, value, destination);

    public override object? ChangeFields(object? value, FieldChange change) =>
        value is ValueMap message ? ChangeFields(shape, message, change) : value;

    public override void CheckFields(object? value, FieldCheck check) => CheckFields(shape, value, check, "$");

    public override string? FindUnknown(ReadOnlySpan<byte> data) =>
        ProtobufUnknownFields.Find(shape, data, countsAny: false);

    public override string? FindDropped(ReadOnlySpan<byte> data) =>
        ProtobufUnknownFields.Find(shape, data, countsAny: false, packedTypes: shapes);

    public override string? FindPackedSecret(
        ReadOnlySpan<byte> data, Func<string, IReadOnlyList<string>, bool> isSecret) =>
        new ProtobufPackedFields(shapes, isSecret).FindSecret(shape, data);

    public override ReadOnlyMemory<byte> KeepUnknown(ReadOnlySpan<byte> before, ReadOnlyMemory<byte> after)
    {
        if (ProtobufUnknownFields.Find(shape, before, countsAny: true) is null)
        {
            return after;
        }

        using var merged = new ProtoEncoder();
        ProtobufUnknownFields.WriteWithUnknownFields(shape, before, after.Span, merged);
        return merged.Written.ToArray();
    }

    private static void CheckFields(ProtoShape? shape, object? value, FieldCheck check, string path)
    {
        if (shape is not { Form: ProtoForm.Fields } || value is not ValueMap message)
        {
            return;
        }

        check(shape.Rules, message, path);
        // A scalar without presence, a list and a map are checked with their defaults.
        foreach (var field in shape.Fields.Where(
            field => message.ContainsKey(field.Name) || field.IsRepeated || !TracksPresence(field)))
        {
            if (!message.TryGet(field.Name, out var member) || member is null)
            {
                continue;
            }

            check(field.Rules, member, $"{path}.{field.Name}");
            IEnumerable<object?> parts = field.IsMap
                ? ((ValueMap)member).Values
                : member as IEnumerable<object?> ?? [member];
            foreach (var part in parts)
            {
                CheckFields(
                    field.IsMap ? field.Message!.Fields[1].Message : field.Message,
                    part,
                    check,
                    $"{path}.{field.Name}");
            }
        }
    }

    private static object? ChangeFields(ProtoShape shape, ValueMap message, FieldChange change)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        foreach (var field in shape.Form == ProtoForm.Fields ? shape.Fields : [])
        {
            if (field.IsMessage && message.TryGetValue(field.Name, out var content))
            {
                var holdsFields =
                    (field.IsMap ? field.Message!.Fields[1] : field).Message is { Form: ProtoForm.Fields };
                var typeName = holdsFields ? FieldContext.Record : FieldContext.Other;
                change(
                    new FieldContext(message, $"{shape.Name}.{field.Name}", field.Name, typeName, field.Tags), content);
            }

            if (field.IsMap)
            {
                if (field.Message!.Fields[1].Message is { } type
                    && message.TryGetValue(field.Name, out var entries)
                    && entries is ValueMap map)
                {
                    foreach (var inner in map.Values.OfType<ValueMap>())
                    {
                        ChangeFields(type, inner, change);
                    }
                }

                continue;
            }

            // Skip an unset field if it tracks presence. A field without presence is treated as holding its default.
            if (!message.TryGet(field.Name, out var value)
                || (TracksPresence(field) && !message.ContainsKey(field.Name)))
            {
                continue;
            }

            var place =
                new FieldContext(message, $"{shape.Name}.{field.Name}", field.Name, GetTypeName(field), field.Tags);
            var changed = value is IReadOnlyList<object?> list ? list.Select(Change).ToList() : Change(value);
            if (!ValueOrder.AreEqual(changed, value))
            {
                message[field.Name] = changed;
            }

            object? Change(object? item)
            {
                if (!field.IsMessage)
                {
                    return change(place, item);
                }

                return item is ValueMap inner && field.Message is { } type ? ChangeFields(type, inner, change) : item;
            }
        }

        return message;
    }

    /// <summary>An empty message differs from a missing one, also in proto3.</summary>
    private static bool TracksPresence(ProtoFieldShape field) =>
        field.HasPresence || (field.IsMessage && !field.IsRepeated);

    private static string GetTypeName(ProtoFieldShape field) => field.Kind switch
    {
        ProtoKind.Bool => "BOOLEAN",
        ProtoKind.Double or ProtoKind.Float or ProtoKind.String or ProtoKind.Bytes or ProtoKind.Enum =>
            field.Kind.ToString().ToUpperInvariant(),
        ProtoKind.Int64 or ProtoKind.UInt64 or ProtoKind.SInt64 or ProtoKind.Fixed64 or ProtoKind.SFixed64 => "LONG",
        ProtoKind.Message or ProtoKind.Group => "RECORD",
        _ => "INT",
    };

    private static object? ReadMessage(ProtoShape shape, JsonElement json)
    {
        switch (shape.Form)
        {
            case ProtoForm.Timestamp when CelTimes.TryParseTime(JsonValues.GetString(json), out var time):
                return JsonValues.GetString(json) is { Length: > ExactTimeLength } exact
                    ? ExactTexts.Remember(time, exact)
                    : time;
            case ProtoForm.Duration when CelTimes.TryParseDuration(JsonValues.GetString(json), out var duration):
                return ExactTexts.Remember(duration, JsonValues.GetString(json));
            case ProtoForm.OnlyField:
                return ReadField(shape.Fields[0], json);
            case ProtoForm.Fields:
                var message = new ValueMap(shape.Name, name => FindFieldDefault(shape, name));
                foreach (var member in json.EnumerateObject())
                {
                    var field = shape.Fields[shape.Find(JsonValues.GetMemberName(member))];
                    var value = ReadField(field, member.Value);
                    // For a field without presence, the default value means that it is not set.
                    if (TracksPresence(field) || !ValueOrder.AreEqual(value, GetDefaultValue(field)))
                    {
                        message[field.Name] = value;
                    }
                }

                return message;
            default:
                return RuleJsonCodec.Read(json);
        }
    }

    private static object? ReadField(ProtoFieldShape field, JsonElement json)
    {
        if (field.IsMap)
        {
            var map = new ValueMap();
            foreach (var member in json.EnumerateObject())
            {
                map[ParseMapKey(field.Message!.Fields[0], JsonValues.GetMemberName(member))] = ReadSingleValue(
                    field.Message.Fields[1], member.Value);
            }

            return map;
        }

        return field.IsRepeated
            ? json.EnumerateArray().Select(item => ReadSingleValue(field, item)).ToList()
            : ReadSingleValue(field, json);
    }

    private static object? ReadSingleValue(ProtoFieldShape field, JsonElement json) => field.Kind switch
    {
        ProtoKind.Message or ProtoKind.Group =>
            field.Message is null ? RuleJsonCodec.Read(json) : ReadMessage(field.Message, json),
        ProtoKind.String => JsonValues.GetString(json),
        ProtoKind.Bytes => json.GetBytesFromBase64(),
        _ => DecodeScalar(field, ProtoScalars.Parse(field, json)),
    };

    private static object ParseMapKey(ProtoFieldShape field, string text) =>
        field.Kind == ProtoKind.String ? text : DecodeScalar(field, ProtoScalars.ParseKey(field, text));

    private static object DecodeScalar(ProtoFieldShape field, ulong bits)
    {
        // An unsigned value becomes CEL's int if it fits, so that expressions can mix it with plain numbers.
        // Confluent's clients do the same.
        if (field.Kind is ProtoKind.UInt64 or ProtoKind.Fixed64 && bits > long.MaxValue)
        {
            return bits;
        }

        return WidenNumber(ProtoValueReader.DecodeScalar(field.Kind, bits));
    }

    private static Absent? FindFieldDefault(ProtoShape shape, string name)
    {
        var position = shape.Find(name);
        if (position < 0)
        {
            return null;
        }

        // The shape also finds a field by its JSON name, which expressions cannot use.
        var field = shape.Fields[position];
        return field.Name == name ? new Absent(GetDefaultValue(field)) : null;
    }

    private static object? GetDefaultValue(ProtoFieldShape field) => field switch
    {
        { IsMap: true } => new ValueMap(),
        { IsRepeated: true } => new List<object?>(),
        { Message: { Form: ProtoForm.Fields } message } =>
            new ValueMap(message.Name, name => FindFieldDefault(message, name)),
        { IsMessage: true } => field.Message?.Form switch
        {
            ProtoForm.Timestamp => DateTimeOffset.UnixEpoch,
            ProtoForm.Duration => TimeSpan.Zero,
            // An unset wrapper of a scalar is null: wrappers exist to express a missing value.
            _ => null,
        },
        { Kind: ProtoKind.String } => field.DefaultText,
        { Kind: ProtoKind.Bytes } => Encoding.Latin1.GetBytes(field.DefaultText),
        _ => DecodeScalar(field, field.Default),
    };
}
