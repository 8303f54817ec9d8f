namespace Milena.Schemas;

/// <summary>Skips over data of a type and checks that it is valid. Builds no values and allocates nothing.</summary>
internal sealed class AvroSkipper
{
    private readonly AvroKind _kind;

    /// <summary>The size in bytes for types of fixed size; for an enum, the number of symbols.</summary>
    private readonly int _size;

    /// <summary>The skippers for the type's fields, branches or items.</summary>
    private readonly AvroSkipper[] _parts;

    private AvroSkipper(AvroType type)
    {
        _kind = type.Kind;
        _size = type.Kind switch
        {
            AvroKind.Float => sizeof(float),
            AvroKind.Double => sizeof(double),
            AvroKind.Enum => type.Symbols.Count,
            _ => type.Size,
        };
        var partCount = type.Kind == AvroKind.Record ? type.Fields.Count : type.Parts.Count;
        _parts = new AvroSkipper[partCount];
    }

    private bool HasFixedSize => _kind is AvroKind.Float or AvroKind.Double or AvroKind.Fixed && _size > 0;

    public static AvroSkipper Of(AvroType type) => Of(type, []);

    /// <param name="skippers">
    /// A cache that is shared with other types, which may have parts in common with this one.
    /// </param>
    public static AvroSkipper Of(AvroType type, Dictionary<AvroType, AvroSkipper> skippers)
    {
        // Use a queue instead of recursion, because types that refer to each other can form a long chain.
        var unfinished = new Queue<AvroType>();
        var root = GetOrQueueSkipper(type);
        while (unfinished.TryDequeue(out var next))
        {
            var parts = skippers[next]._parts;
            for (var i = 0; i < parts.Length; i++)
            {
                var partType = next.Kind == AvroKind.Record ? next.Fields[i].Type : next.Parts[i];
                parts[i] = GetOrQueueSkipper(partType);
            }
        }

        return root;

        AvroSkipper GetOrQueueSkipper(AvroType part)
        {
            if (!skippers.TryGetValue(part, out var skipper))
            {
                skipper = new AvroSkipper(part);
                skippers[part] = skipper;
                unfinished.Enqueue(part);
            }

            return skipper;
        }
    }

    /// <returns>False if the bytes are not valid data of the type. The decoder's position is then undefined.</returns>
    public bool TrySkip(ref AvroDecoder data, int depth = 0)
    {
        switch (_kind)
        {
            case AvroKind.Null:
                return data.TryReadNull();
            case AvroKind.Boolean:
                return data.TryReadBoolean(out _);
            case AvroKind.Int:
                return data.TryReadInt(out _);
            case AvroKind.Long:
                return data.TryReadLong(out _);
            case AvroKind.Bytes:
                return data.TryReadBytes(out _);
            case AvroKind.String:
                return data.TryReadString(out _);
            case AvroKind.Enum:
                return data.TryReadSymbol(_size, out _);
            case AvroKind.Float or AvroKind.Double or AvroKind.Fixed:
                return _size > 0 ? data.TryReadFixed(_size, out _) : data.TryReadNull();
            case AvroKind.Union:
                if (!data.TryReadBranch(_parts.Length, out var branch))
                {
                    return false;
                }

                if (_parts[branch]._kind == AvroKind.Null)
                {
                    return data.TryReadNull();
                }

                return depth < DataPath.MaxDepth && _parts[branch].TrySkip(ref data, depth + 1);
            case AvroKind.Record:
                return TrySkipFields(ref data, depth + 1);
            default:
                return TrySkipItems(ref data, depth + 1);
        }
    }

    private bool TrySkipFields(ref AvroDecoder data, int depth)
    {
        if (_parts.Length == 0)
        {
            return data.TryReadNull();
        }

        if (depth > DataPath.MaxDepth)
        {
            return false;
        }

        foreach (var field in _parts)
        {
            if (!field.TrySkip(ref data, depth))
            {
                return false;
            }
        }

        return true;
    }

    private bool TrySkipItems(ref AvroDecoder data, int depth)
    {
        var item = _parts[0];
        while (data.TryReadBlock(out var count))
        {
            if (count == 0)
            {
                return true;
            }

            if (depth > DataPath.MaxDepth)
            {
                return false;
            }

            if (_kind == AvroKind.Array && item.HasFixedSize)
            {
                if (!data.TryReadFixed((long)count * item._size, out _))
                {
                    return false;
                }

                continue;
            }

            for (var i = 0; i < count; i++)
            {
                // A map's entry begins with its key.
                if (_kind == AvroKind.Map && !data.TryReadString(out _))
                {
                    return false;
                }

                if (!item.TrySkip(ref data, depth))
                {
                    return false;
                }
            }
        }

        return false;
    }
}
