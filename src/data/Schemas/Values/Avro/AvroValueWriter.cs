using System.Buffers;
using System.Globalization;

namespace Milena.Schemas;

/// <summary>
/// Writes values in Avro's binary encoding. A value may have a narrower type than the schema, and a struct may lack
/// fields with defaults.
/// </summary>
internal ref struct AvroValueWriter(IBufferWriter<byte> destination, ValueForm form)
{
    private const long NanosecondsPerMillisecond = 1_000_000;

    private AvroEncoder _encoder = new(destination);

    public void Flush() => _encoder.Flush();

    /// <param name="type">The type that <see cref="AvroTypes"/> gives to <paramref name="schema"/>.</param>
    /// <exception cref="FormatException">The value does not fit the schema.</exception>
    public void Write(AvroType schema, DataType type, object? value)
    {
        switch (schema.Kind, value)
        {
            case (AvroKind.Union, _):
                WriteBranch(schema, type, value);
                break;
            case (AvroKind.Null, null):
                _encoder.WriteNull();
                break;
            case (_, null):
                throw new FormatException($"The type '{schema.BranchName}' needs a value.");
            case (AvroKind.Boolean, bool flag):
                _encoder.WriteBoolean(flag);
                break;
            case (AvroKind.Int or AvroKind.Long, _) when ConvertToInteger(schema, type, value) is { } number:
                _encoder.WriteLong(number);
                break;
            case (AvroKind.Float, float number):
                _encoder.WriteFloat(number);
                break;
            case (AvroKind.Double, double or float or int or short or sbyte):
                _encoder.WriteDouble(Convert.ToDouble(value, CultureInfo.InvariantCulture));
                break;
            case (AvroKind.String, string text):
                _encoder.WriteString(text);
                break;
            case (AvroKind.Enum, string text) when schema.FindSymbol(text) is >= 0 and var symbol:
                _encoder.WriteLong(symbol);
                break;
            case (AvroKind.Bytes, _) when ConvertToBytes(schema, type, value) is { } bytes:
                _encoder.WriteBytes(bytes);
                break;
            case (AvroKind.Fixed, _) when ConvertToBytes(schema, type, value) is { } bytes
                && bytes.Length == schema.Size:
                if (bytes.Length == 0)
                {
                    _encoder.WriteNull();
                }

                _encoder.WriteFixed(bytes);
                break;
            case (AvroKind.Array or AvroKind.Map, IReadOnlyDictionary<object, object?> map)
                when type.Kind == DataKind.Map:
                WriteMap(schema, type, map);
                break;
            case (AvroKind.Array, IReadOnlyList<object?> list) when type.Kind == DataKind.List:
                _encoder.BeginItems(list.Count);
                for (var i = 0; i < list.Count; i++)
                {
                    Write(schema.Parts[0], type.Item!, list[i]);
                }

                _encoder.EndItems();
                break;
            case (AvroKind.Record, _) when form.IsStruct(value):
                WriteRecord(schema, type, value);
                break;
            default:
                throw new FormatException(
                    $"{form.Describe(value)} is no value of the Avro type '{schema.LogicalType ?? schema.BranchName}'.");
        }
    }

    /// <summary>
    /// An integer, or a date or time in the unit of the logical type. Null if the value does not fit the schema.
    /// </summary>
    private readonly long? ConvertToInteger(AvroType schema, DataType type, object value)
    {
        var number = value switch
        {
            long integer => integer,
            int integer => integer,
            short integer => integer,
            sbyte integer => integer,
            _ => ConvertToTimeUnits(schema, type, value),
        };
        var overflowsInt = schema.Kind != AvroKind.Long && number is < int.MinValue or > int.MaxValue;
        return overflowsInt ? null : number;
    }

    private readonly long? ConvertToTimeUnits(AvroType schema, DataType type, object value)
    {
        if (form.FindTime(type, value, out var number, out var ticks) is not { } kind)
        {
            return null;
        }

        var nanosecondsPerUnit = AvroLogicalText.GetNanosecondsPerUnit(schema);
        if (nanosecondsPerUnit == 0)
        {
            // The schema has a plain number, which gets the days or milliseconds unchanged.
            return number;
        }

        if (kind != GetTimeKind(schema))
        {
            return null;
        }

        if (kind == DataKind.Date)
        {
            return number;
        }

        var unitsPerMillisecond = NanosecondsPerMillisecond / nanosecondsPerUnit;
        var unitsBelowMillisecond = ticks * TimeSpan.NanosecondsPerTick / nanosecondsPerUnit;
        var units = ((Int128)number * unitsPerMillisecond) + unitsBelowMillisecond;
        return units == (long)units ? (long)units : null;
    }

    private static DataKind GetTimeKind(AvroType schema)
    {
        if (schema.LogicalType == AvroNames.DateType)
        {
            return DataKind.Date;
        }

        return AvroLogicalText.IsTimeOfDay(schema) ? DataKind.Time : DataKind.Timestamp;
    }

    private readonly byte[]? ConvertToBytes(AvroType schema, DataType type, object value)
    {
        if (type.Kind == DataKind.Decimal && form.FindUnscaled(value, type.Scale) is { } unscaled)
        {
            return schema.EncodeUnscaledDecimal(unscaled);
        }

        return value as byte[];
    }

    private void WriteBranch(AvroType union, DataType type, object? value)
    {
        string? name = null;
        if (value is not null && form.TryGetChoice(type, value, out name, out var chosen))
        {
            value = chosen;
        }

        var (branch, branchType) = ChooseBranch(union, type, name, value);
        if (branch < 0)
        {
            var problem = value is null
                ? "A value is missing."
                : $"No branch of the union takes {form.Describe(value)}.";
            throw new FormatException(problem);
        }

        _encoder.WriteBranch(branch);
        Write(union.Parts[branch], branchType, value);
    }

    private readonly (int Branch, DataType Type) ChooseBranch(
        AvroType union, DataType type, string? name, object? value)
    {
        if (value is null)
        {
            return (union.FindBranch("null"), type);
        }

        if (type.Kind == DataKind.Choice)
        {
            return FindAlternative(union, type, name, value);
        }

        // A union that does not map to DataKind.Choice has exactly one non-null branch.
        var valueBranch = union.Parts[0].Kind == AvroKind.Null ? 1 : 0;
        return (valueBranch, type);
    }

    /// <summary>The branch with this name, or else the first that can hold the value.</summary>
    private readonly (int Branch, DataType Type) FindAlternative(
        AvroType union, DataType choice, string? name, object value)
    {
        var firstMatch = (Branch: -1, Type: choice);
        var fieldIndex = 0;
        for (var i = 0; i < union.Parts.Count; i++)
        {
            var branch = union.Parts[i];
            if (branch.Kind == AvroKind.Null)
            {
                // The choice has no field for null.
                continue;
            }

            var field = choice.Fields[fieldIndex];
            fieldIndex++;
            if (name is not null && IsNameOfBranch(name, field, branch))
            {
                return (i, field.Type);
            }

            if (firstMatch.Branch < 0 && CanHold(branch, field.Type, value))
            {
                firstMatch = (i, field.Type);
            }
        }

        return firstMatch;
    }

    private static bool IsNameOfBranch(string name, DataField field, AvroType branch) =>
        name == field.Name || name == branch.BranchName || name == branch.Name?.Name;

    private readonly bool CanHold(AvroType schema, DataType type, object value) => schema.Kind switch
    {
        AvroKind.Boolean => value is bool,
        AvroKind.Int => value is int or short or sbyte
            || form.FindTime(type, value, out _, out _) is DataKind.Date or DataKind.Time,
        AvroKind.Long =>
            value is long or int or short or sbyte || form.FindTime(type, value, out _, out _) is DataKind.Timestamp,
        AvroKind.Float => value is float,
        AvroKind.Double => value is float or double,
        AvroKind.String => value is string,
        AvroKind.Enum => value is string text && schema.HasSymbol(text),
        AvroKind.Bytes when value is byte[] => true,
        AvroKind.Fixed when value is byte[] bytes => bytes.Length == schema.Size,
        AvroKind.Bytes or AvroKind.Fixed => type.Kind == DataKind.Decimal && form.IsDecimal(value),
        AvroKind.Record => form.IsStruct(value) && HasMatchingOrNoName(value, schema),
        _ when type.Kind == DataKind.Map => value is IReadOnlyDictionary<object, object?>,
        _ => value is IReadOnlyList<object?>,
    };

    private readonly bool HasMatchingOrNoName(object value, AvroType record)
    {
        var name = form.NameOf(value);
        return name is null || name == record.BranchName;
    }

    /// <param name="schema">A map, or an array of records with a key and a value.</param>
    private void WriteMap(AvroType schema, DataType type, IReadOnlyDictionary<object, object?> map)
    {
        _encoder.BeginItems(map.Count);
        foreach (var (key, value) in map)
        {
            if (schema.Kind == AvroKind.Map)
            {
                if (key is not string keyText)
                {
                    throw new FormatException($"Avro's maps have strings for keys, and this is {form.Describe(key)}.");
                }

                _encoder.WriteString(keyText);
                Write(schema.Parts[0], type.Item!, value);
                continue;
            }

            // The entry's record may have the key and the value in either order.
            var entryFields = schema.Parts[0].Fields;
            for (var i = 0; i < entryFields.Count; i++)
            {
                var field = entryFields[i];
                if (field.Name == AvroNames.Key)
                {
                    Write(field.Type, type.Key!, key);
                }
                else
                {
                    Write(field.Type, type.Item!, value);
                }
            }
        }

        _encoder.EndItems();
    }

    private void WriteRecord(AvroType record, DataType type, object value)
    {
        if (record.Fields.Count == 0)
        {
            _encoder.WriteNull();
        }

        for (var i = 0; i < record.Fields.Count; i++)
        {
            var field = record.Fields[i];
            if (!form.TryGetField(type, value, i, out var content))
            {
                if (field.Default is null)
                {
                    throw new FormatException(
                        $"The registered schema needs the field '{field.Name}', which the value does not have.");
                }

                _encoder.WriteFixed(field.DefaultData);
                continue;
            }

            try
            {
                Write(field.Type, type.Fields[i].Type, content);
            }
            catch (FormatException e) when (e.InnerException is null)
            {
                throw new FormatException($"{field.Name}: {e.Message}");
            }
        }
    }
}
