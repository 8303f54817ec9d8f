using System.Buffers.Binary;
using System.Collections;
using System.Globalization;
using System.Net;
using System.Text;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// Reads and writes values in PostgreSQL's binary wire format. Text types and JSON are sent as UTF-8 text.
/// </summary>
internal static class BinaryValues
{
    /// <summary>The days from the engine's epoch, 1970, to PostgreSQL's epoch, 2000.</summary>
    private const int EpochDays = 10_957;
    private const long MicrosPerDay = 86_400_000_000;

    private const byte JsonbVersion = 1;
    private const int NegativeSign = 0x4000;
    private const byte Ipv4Family = 2;
    private const byte Ipv6Family = 3;

    /// <summary>The decimal digits in one digit of a numeric, whose base is 10,000.</summary>
    private const int DigitsPerGroup = 4;

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    public static Action<object> CreateWriter(Output output, SqlType type, PgContext context) =>
        PgTypes.NameOf(type) switch
        {
            "bool" => value => output.Byte(Convert.ToByte((bool)value)),
            "int2" => value => output.Int16(Convert.ToInt16(value, Invariant)),
            "int4" => value => output.Int32(Convert.ToInt32(value, Invariant)),
            "int8" => value => output.Int64(Convert.ToInt64(value, Invariant)),
            "oid" or "xid" or ['r', 'e', 'g', ..] =>
                value => output.Int32(unchecked((int)Convert.ToInt64(value, Invariant))),
            "float4" => value => output.Int32(BitConverter.SingleToInt32Bits((float)(double)value)),
            "float8" => value => output.Int64(BitConverter.DoubleToInt64Bits((double)value)),
            "numeric" => value => WriteNumeric(output, PgText.Format(value, type, context)),
            "bytea" => value => output.Bytes((byte[])value),
            "char" => value => output.Byte((string)value is [var letter, ..] ? (byte)letter : (byte)0),
            "uuid" => value => output.Bytes(Guid.Parse((string)value).ToByteArray(bigEndian: true)),
            "inet" => value => WriteInet(output, IPAddress.Parse((string)value).GetAddressBytes()),
            "date" => value => output.Int32(ShiftEpoch((int)value, -EpochDays)),
            "time" => value => output.Int64(PgTimes.MicrosOf(value)),
            "timestamp" or "timestamptz" =>
                value => output.Int64(ShiftEpoch(PgTimes.MicrosOf(value), -EpochDays * MicrosPerDay)),
            "interval" => value =>
                output.Int64(((Interval)value).Micros).Int32(((Interval)value).Days).Int32(((Interval)value).Months),
            "jsonb" => value => output.Byte(JsonbVersion).Utf8(PgText.Format(value, type, context)),
            "int2vector" => CreateArrayWriter(output, PgTypes.Smallint, firstIndex: 0, context),
            "oidvector" => CreateArrayWriter(output, PgTypes.Oid, firstIndex: 0, context),
            _ when type is ArrayType array => CreateArrayWriter(output, array.Item, firstIndex: 1, context),
            _ => value => output.Utf8(PgText.Format(value, type, context)),
        };

    /// <exception cref="SqlException">The bytes are no value of the type.</exception>
    public static object Read(ReadOnlyMemory<byte> value, SqlType type, PgContext context)
    {
        var bytes = value.Span;
        return (PgTypes.NameOf(type), bytes.Length) switch
        {
            ("bool", 1) => bytes[0] != 0,
            ("int2", 2) => (int)BinaryPrimitives.ReadInt16BigEndian(bytes),
            ("int4", 4) => BinaryPrimitives.ReadInt32BigEndian(bytes),
            ("int8", 8) => BinaryPrimitives.ReadInt64BigEndian(bytes),
            ("oid" or "xid" or ['r', 'e', 'g', ..], 4) => (long)BinaryPrimitives.ReadUInt32BigEndian(bytes),
            ("float4", 4) => (double)BinaryPrimitives.ReadSingleBigEndian(bytes),
            ("float8", 8) => BinaryPrimitives.ReadDoubleBigEndian(bytes),
            ("numeric", >= 8) => PgText.Parse(
                ReadNumericAsText(new Message('\0', value)) ?? throw CreateInvalidBinaryError(type), type, context),
            ("bytea", _) => bytes.ToArray(),
            ("uuid", 16) => new Guid(bytes, bigEndian: true).ToString(),
            ("date", 4) => ShiftEpoch(BinaryPrimitives.ReadInt32BigEndian(bytes), EpochDays),
            ("time", 8) when BinaryPrimitives.ReadInt64BigEndian(bytes) is >= 0 and <= MicrosPerDay and var micros =>
                PgTimes.BoxTime(micros),
            ("timestamp" or "timestamptz", 8) =>
                PgTimes.BoxTimestamp(ShiftEpoch(BinaryPrimitives.ReadInt64BigEndian(bytes), EpochDays * MicrosPerDay)),
            ("interval", 16) => new Interval(
                Months: BinaryPrimitives.ReadInt32BigEndian(bytes[12..]),
                Days: BinaryPrimitives.ReadInt32BigEndian(bytes[8..]),
                Micros: BinaryPrimitives.ReadInt64BigEndian(bytes)),
            ("jsonb", > 0) when bytes[0] == JsonbVersion =>
                PgText.ParseConstant(Message.Decode(bytes[1..]), type, context),
            ("text" or "varchar" or "bpchar" or "name" or "char" or "json", _) =>
                PgText.ParseConstant(Message.Decode(bytes), type, context),
            (['_', ..], >= 12) when type is ArrayType array => ReadArray(new Message('\0', value), array, context),
            _ => throw CreateInvalidBinaryError(type),
        };
    }

    private static SqlException CreateInvalidBinaryError(SqlType type) =>
        SqlError.Of(States.InvalidBinary, $"incorrect binary data format for type {PgTypes.Display(type)}");

    /// <summary>
    /// Converts between the two epochs. MinValue and MaxValue represent infinity and are left unchanged.
    /// </summary>
    private static T ShiftEpoch<T>(T value, T offset)
        where T : System.Numerics.IBinaryInteger<T>, System.Numerics.IMinMaxValue<T> =>
        value == T.MaxValue || value == T.MinValue ? value : checked(value + offset);

    /// <remarks>
    /// <code>
    /// int32  number of dimensions; 0 for an empty array
    /// int32  1 if an item is null
    /// int32  OID of the items' type
    /// int32  length       (per dimension)
    /// int32  first index  (per dimension)
    /// ...    items
    /// </code>
    /// </remarks>
    private static Action<object> CreateArrayWriter(Output output, SqlType item, int firstIndex, PgContext context)
    {
        var oid = PgOids.Of(item).Oid;
        var write = CreateWriter(output, item, context);
        return value =>
        {
            var items = (IList)value;
            var dimensions = items.Count > 0 ? 1 : 0;
            var nullFlag = items.Contains(null) ? 1 : 0;
            output.Int32(dimensions).Int32(nullFlag).Int32(oid);
            if (items.Count > 0)
            {
                output.Int32(items.Count).Int32(firstIndex);
            }

            foreach (var entry in items)
            {
                output.Value(entry, write);
            }
        };
    }

    private static List<object?> ReadArray(Message bytes, ArrayType type, PgContext context)
    {
        var dimensions = bytes.ReadInt32();
        _ = bytes.ReadInt32(); // The null flag is redundant.
        var oid = bytes.ReadInt32();
        var count = 0;
        var firstIndex = 1;
        if (dimensions != 0)
        {
            count = bytes.ReadInt32();
            firstIndex = bytes.ReadInt32();
        }

        if (dimensions is not (0 or 1) || firstIndex != 1)
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, "arrays must have one dimension, and begin at the index 1");
        }

        var items = new List<object?>();
        while (items.Count < count)
        {
            items.Add(bytes.ReadValue() is { } item ? Read(item, type.Item, context) : null);
        }

        if (count < 0 || oid != PgOids.Of(type.Item).Oid || !bytes.ReadRemainingBytes().IsEmpty)
        {
            throw CreateInvalidBinaryError(type);
        }

        return items;
    }

    /// <remarks>
    /// <code>
    /// byte  address family
    /// byte  bits of the mask
    /// byte  1 for a cidr
    /// byte  length of the address
    /// ...   address
    /// </code>
    /// </remarks>
    private static void WriteInet(Output output, byte[] address)
    {
        var family = address.Length == 4 ? Ipv4Family : Ipv6Family;
        var maskBits = (byte)(8 * address.Length);
        output.Byte(family).Byte(maskBits).Byte(0).Byte((byte)address.Length).Bytes(address);
    }

    /// <remarks>
    /// <code>
    /// int16  number of digits, in base 10,000
    /// int16  weight: the power of the first digit
    /// int16  sign
    /// int16  scale: the decimal digits after the point
    /// int16  each digit
    /// </code>
    /// </remarks>
    private static void WriteNumeric(Output output, string text)
    {
        var parts = text.TrimStart('-').Split('.');
        var whole = parts[0];
        var fraction = parts.Length > 1 ? parts[1] : "";
        var wholeGroups = (whole.Length + DigitsPerGroup - 1) / DigitsPerGroup;
        var fractionGroups = (fraction.Length + DigitsPerGroup - 1) / DigitsPerGroup;
        var padded = whole.PadLeft(wholeGroups * DigitsPerGroup, '0')
            + fraction.PadRight(fractionGroups * DigitsPerGroup, '0');
        var groups = padded.Chunk(DigitsPerGroup).Select(group => int.Parse(group, Invariant)).ToArray();

        var withoutLeadingZeros = groups.AsSpan().TrimStart(0);
        var leadingZeros = groups.Length - withoutLeadingZeros.Length;
        var digits = withoutLeadingZeros.TrimEnd(0);
        var weight = digits.IsEmpty ? 0 : wholeGroups - 1 - leadingZeros;
        var sign = text.StartsWith('-') && !digits.IsEmpty ? NegativeSign : 0;
        output.Int16(digits.Length).Int16(weight).Int16(sign).Int16(fraction.Length);
        foreach (var digit in digits)
        {
            output.Int16(digit);
        }
    }

    /// <returns>Null for NaN, infinity or malformed data.</returns>
    private static string? ReadNumericAsText(Message bytes)
    {
        var count = bytes.ReadUInt16();
        var weight = unchecked((short)bytes.ReadUInt16());
        var sign = bytes.ReadUInt16();
        var scale = bytes.ReadUInt16();
        var digits = Enumerable.Range(0, count).Select(_ => bytes.ReadUInt16()).ToList();
        if (sign is not (0 or NegativeSign)
            || digits.Exists(digit => digit > 9999)
            || !bytes.ReadRemainingBytes().IsEmpty)
        {
            return null;
        }

        var whole = new StringBuilder("0");
        var fraction = new StringBuilder();
        for (var power = Math.Max((int)weight, 0); power >= 0 || fraction.Length < scale; power--)
        {
            var target = power >= 0 ? whole : fraction;
            target.Append(Invariant, $"{digits.ElementAtOrDefault(weight - power):0000}");
        }

        var number = whole.ToString().TrimStart('0').PadLeft(1, '0');
        var minus = sign == NegativeSign ? "-" : "";
        var point = scale > 0 ? "." : "";
        return $"{minus}{number}{point}{fraction.ToString(0, scale)}";
    }
}
