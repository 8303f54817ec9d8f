using System.Buffers.Binary;
using System.Text;
using Milena.Foundation.Tests.Protocol;
using Milena.Protocol.Generator;

namespace Milena.Foundation.Tests.Fuzz;

internal enum LengthForm
{
    Int16,
    Int32,
    Varint,
}

/// <summary>The position and encoding of a length or count in a sample, so that a fuzzer can corrupt it.</summary>
internal readonly record struct LengthMark(int Position, int Bytes, LengthForm Form);

/// <summary>
/// A valid message body with random content. It is built from the spec alone, independently of the codecs under test.
/// </summary>
internal sealed class Sample
{
    private const int MaxElements = 3;
    private const int DenseElements = 500;
    private static readonly string[] Letters = ["a", "Z", "0", ".", "_", "-", "é", "東", "🙂"];

    private readonly Random _random;
    private readonly short _version;
    private readonly bool _flexible;
    private readonly Dictionary<string, FieldSpec> _structs;
    private readonly List<byte> _bytes = [];
    private readonly FieldSpec? _denseArrayField;
    private readonly int _denseStringBytes;

    private Sample(MessageSpec message, short version, Random random, FieldSpec? dense = null)
    {
        _random = random;
        _version = version;
        _denseArrayField = dense;
        _denseStringBytes = random.Next(2);
        _flexible = IsVersionIn(message.Flexible);
        _structs = message.Structs.ToDictionary(Specs.StructName);
        WriteFields(message.Fields, mustDiffer: false);
    }

    public List<LengthMark> Lengths { get; } = [];

    /// <summary>
    /// Whether the sample has tags that the spec does not define. Readers skip those, so they do not round-trip.
    /// </summary>
    public bool HasUnknownTags { get; private set; }

    public byte[] Bytes => [.. _bytes];

    public static Sample Of(MessageSpec message, short version, Random random) => new(message, version, random);

    /// <summary>
    /// Builds a body that consists mostly of one long array of minimal elements, or null if the version has no array.
    /// </summary>
    public static Sample? Dense(MessageSpec message, short version, Random random)
    {
        var versions = new Versions(version, version);
        var arrays = message.Fields.Concat(message.Structs.SelectMany(definition => definition.Fields))
            .Where(field => field.IsArray && field.Versions.Overlaps(versions) && !field.Tagged.Overlaps(versions))
            .ToList();
        return arrays.Count == 0 ? null : new Sample(message, version, random, arrays[random.Next(arrays.Count)]);
    }

    private bool IsVersionIn(Versions versions) => versions.Overlaps(new Versions(_version, _version));

    /// <param name="mustDiffer">
    /// Whether to avoid default values. Codecs omit a tagged field that has its default, so it would not round-trip.
    /// </param>
    private void WriteFields(List<FieldSpec> fields, bool mustDiffer)
    {
        foreach (var field in fields.Where(field => IsVersionIn(field.Versions) && !IsVersionIn(field.Tagged)))
        {
            WriteField(field, mustDiffer);
        }

        if (_flexible)
        {
            WriteTagged(
                [
                    .. fields.Where(
                        field => _denseArrayField is null
                            && IsVersionIn(field.Tagged)
                            && (mustDiffer || _random.Next(2) == 0)).OrderBy(field => field.Tag),
                ],
                fields);
        }
    }

    private void WriteTagged(List<FieldSpec> present, List<FieldSpec> all)
    {
        var unknown = _denseArrayField is null && _random.Next(10) == 0;
        WriteVarint((uint)(present.Count + (unknown ? 1 : 0)));
        foreach (var field in present)
        {
            WriteVarint((uint)field.Tag);
            WriteSized(() => WriteField(field, mustDiffer: true));
        }

        if (unknown)
        {
            HasUnknownTags = true;
            WriteVarint((uint)(all.Max(field => (int?)field.Tag) ?? 0) + 1 + (uint)_random.Next(100));
            WriteSized(() => WriteRandom(_random.Next(5)));
        }
    }

    /// <summary>
    /// Prefixes the output of <paramref name="write"/> with its size, and shifts the length marks inside it.
    /// </summary>
    private void WriteSized(Action write)
    {
        var start = _bytes.Count;
        var marks = Lengths.Count;
        write();
        var data = _bytes[start..];
        _bytes.RemoveRange(start, data.Count);
        WriteVarint((uint)data.Count);
        var shift = _bytes.Count - start;
        _bytes.AddRange(data);
        for (var index = marks; index < Lengths.Count - 1; index++)
        {
            Lengths[index] = Lengths[index] with { Position = Lengths[index].Position + shift };
        }
    }

    private void WriteField(FieldSpec field, bool mustDiffer)
    {
        var compact = _flexible && !field.NeverCompact;
        var canBeNull = IsVersionIn(field.Nullable) && !(mustDiffer && field.Default == "null");
        if (canBeNull && _denseArrayField is null && _random.Next(4) == 0)
        {
            WriteNull(field, compact);
        }
        else if (field.IsArray)
        {
            var count = ChooseElementCount(field, mustDiffer);
            WriteLength(count, compact, LengthForm.Int32);
            for (var index = 0; index < count; index++)
            {
                WriteValue(field, compact, mustDiffer);
            }
        }
        else
        {
            if (!field.IsPrimitive && IsVersionIn(field.Nullable))
            {
                // A nullable struct starts with a marker: 1 if present, 0xFF if null.
                _bytes.Add(1);
            }

            WriteValue(field, compact, mustDiffer);
        }
    }

    private int ChooseElementCount(FieldSpec field, bool mustDiffer)
    {
        if (_denseArrayField is null)
        {
            return _random.Next(mustDiffer ? 1 : 0, MaxElements);
        }

        if (field == _denseArrayField)
        {
            return DenseElements;
        }

        return ContainsField(field, _denseArrayField) ? 1 : 0;
    }

    private bool ContainsField(FieldSpec field, FieldSpec wanted) =>
        !field.IsPrimitive && _structs[field.Type].Fields.Any(below => below == wanted || ContainsField(below, wanted));

    private void WriteNull(FieldSpec field, bool compact)
    {
        if (!field.IsPrimitive && !field.IsArray)
        {
            _bytes.Add(0xFF);
        }
        else
        {
            WriteLength(-1, compact, field.Type == "string" && !field.IsArray ? LengthForm.Int16 : LengthForm.Int32);
        }
    }

    private void WriteValue(FieldSpec field, bool compact, bool mustDiffer)
    {
        switch (field.Type)
        {
            case "bool" when mustDiffer:
                _bytes.Add((byte)(field.Default == "true" ? 0 : 1));
                break;
            case "bool":
                _bytes.Add((byte)_random.Next(2));
                break;
            case "int8":
                WriteInteger(1, field, mustDiffer);
                break;
            case "int16" or "uint16" or "error":
                WriteInteger(2, field, mustDiffer);
                break;
            case "int32" or "uint32":
                WriteInteger(4, field, mustDiffer);
                break;
            case "int64":
                WriteInteger(8, field, mustDiffer);
                break;
            case "float64":
                _bytes.AddRange(BitConverter.GetBytes(_random.NextDouble() + 1).Reverse());
                break;
            case "uuid":
                WriteRandom(16);
                break;
            case "string":
                if (_denseArrayField is not null)
                {
                    WriteLength(_denseStringBytes, compact, LengthForm.Int16);
                    _bytes.AddRange(Enumerable.Repeat((byte)'s', _denseStringBytes));
                    break;
                }

                var text = string.Concat(
                    Enumerable.Range(0, _random.Next(mustDiffer ? 1 : 0, 6))
                        .Select(_ => Letters[_random.Next(Letters.Length)]));
                var utf8 = Encoding.UTF8.GetBytes(text == field.Default && mustDiffer ? text + "x" : text);
                WriteLength(utf8.Length, compact, LengthForm.Int16);
                _bytes.AddRange(utf8);
                break;
            case "bytes" or "records":
                var minLength = mustDiffer ? 1 : 0;
                var length = _denseArrayField is not null ? 0 : _random.Next(minLength, 20);
                WriteLength(length, compact, LengthForm.Int32);
                WriteRandom(length);
                break;
            default:
                WriteFields(_structs[field.Type].Fields, mustDiffer);
                break;
        }
    }

    private void WriteInteger(int bytes, FieldSpec field, bool mustDiffer)
    {
        // Small numbers are as likely as large ones. A value that must differ is small, since the low bytes of a large
        // one may be the default.
        long value;
        if (mustDiffer)
        {
            value = _random.Next(1, 100);
        }
        else
        {
            value = _random.Next(2) == 0 ? _random.Next(-1, 100) : _random.NextInt64();
        }

        if (mustDiffer && field.Default is { } text && text.Equals($"{value}", StringComparison.Ordinal))
        {
            value++;
        }

        Span<byte> all = stackalloc byte[8];
        BinaryPrimitives.WriteInt64BigEndian(all, value);
        _bytes.AddRange(all[^bytes..]);
    }

    private void WriteLength(int length, bool compact, LengthForm form)
    {
        if (compact)
        {
            WriteVarint((uint)(length + 1));
            return;
        }

        Span<byte> all = stackalloc byte[4];
        BinaryPrimitives.WriteInt32BigEndian(all, length);
        var bytes = form == LengthForm.Int16 ? 2 : 4;
        Lengths.Add(new LengthMark(_bytes.Count, bytes, form));
        _bytes.AddRange(all[^bytes..]);
    }

    private void WriteVarint(uint value)
    {
        var start = _bytes.Count;
        for (; value >= 0x80; value >>= 7)
        {
            _bytes.Add((byte)(value | 0x80));
        }

        _bytes.Add((byte)value);
        Lengths.Add(new LengthMark(start, _bytes.Count - start, LengthForm.Varint));
    }

    private void WriteRandom(int bytes)
    {
        var random = new byte[bytes];
        _random.NextBytes(random);
        _bytes.AddRange(random);
    }
}
