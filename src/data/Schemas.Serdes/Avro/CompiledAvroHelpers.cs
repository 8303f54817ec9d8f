using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;

namespace Milena.Schemas.Serdes;

internal delegate T AvroRead<out T>(ref AvroDecoder data);

internal delegate void AvroWrite<in T>(T value, ref AvroEncoder data);

/// <summary>Methods that the compiled readers and writers call.</summary>
internal static class CompiledAvroHelpers
{
    private const int MaxPreallocatedItems = 1000;
    private const int MaxDecimalBytes = 1000;

    /// <summary>The most digits after the point that a <see cref="decimal"/> holds.</summary>
    private const int MaxDecimalScale = 28;

    public static string ReadString(ref AvroDecoder data) => Encoding.UTF8.GetString(data.ReadString());

    public static byte[] ReadBytes(ref AvroDecoder data) => data.ReadBytes().ToArray();

    public static byte[] ReadFixed(ref AvroDecoder data, int size)
    {
        if (size == 0)
        {
            data.ReadNull();
        }

        return data.ReadFixed(size).ToArray();
    }

    public static string TextOf(byte[] utf8) => Encoding.UTF8.GetString(utf8);

    public static void Skip(ref AvroDecoder data, AvroSkipper skipper)
    {
        if (!skipper.TrySkip(ref data))
        {
            throw new FormatException("The data does not have its schema.");
        }
    }

    public static T ReadSymbol<T>(ref AvroDecoder data, T[] values, bool[] isKnown, AvroType type)
    {
        var index = data.ReadSymbol(values.Length);
        if (!isKnown[index])
        {
            throw new FormatException($"{typeof(T).Name} has no value '{type.Symbols[index]}'.");
        }

        return values[index];
    }

    public static T ReadDefault<T>(byte[] bytes, AvroRead<T> read)
    {
        var data = new AvroDecoder(bytes);
        return read(ref data);
    }

    public static List<T> ReadList<T>(ref AvroDecoder data, AvroRead<T> read)
    {
        var items = new List<T>();
        for (var count = data.ReadBlock(); count > 0; count = data.ReadBlock())
        {
            // The count comes from the data and may be false, so allocate only a limited number of items in advance.
            items.EnsureCapacity(items.Count + Math.Min(count, MaxPreallocatedItems));
            for (var i = 0; i < count; i++)
            {
                items.Add(read(ref data));
            }
        }

        return items;
    }

    public static T[] ReadArray<T>(ref AvroDecoder data, AvroRead<T> read) => [.. ReadList(ref data, read)];

    public static HashSet<T> ReadSet<T>(ref AvroDecoder data, AvroRead<T> read) => [.. ReadList(ref data, read)];

    public static Dictionary<string, T> ReadMap<T>(ref AvroDecoder data, AvroRead<T> read)
    {
        var items = new Dictionary<string, T>();
        for (var count = data.ReadBlock(); count > 0; count = data.ReadBlock())
        {
            for (var i = 0; i < count; i++)
            {
                var key = ReadString(ref data);
                items[key] = read(ref data);
            }
        }

        return items;
    }

    public static void WriteString(string value, ref AvroEncoder data) => data.WriteString(value);

    public static void WriteBytes(byte[] value, ref AvroEncoder data) => data.WriteBytes(value);

    public static void WriteEncoded(byte[] value, ref AvroEncoder data) => data.WriteFixed(value);

    public static void WriteFixed(byte[] value, int size, ref AvroEncoder data)
    {
        if (value.Length != size)
        {
            throw new FormatException($"The schema has {size} bytes here, and the value {value.Length}.");
        }

        if (size == 0)
        {
            data.WriteNull();
        }

        data.WriteFixed(value);
    }

    public static void WriteSymbol(string value, AvroType type, ref AvroEncoder data)
    {
        var index = type.FindSymbol(value);
        if (index < 0)
        {
            throw new FormatException($"The enum '{type.BranchName}' has no symbol '{value}'.");
        }

        data.WriteLong(index);
    }

    public static void WriteList<T>(IEnumerable<T> items, AvroWrite<T> write, ref AvroEncoder data)
    {
        switch (items)
        {
            case List<T> list:
                data.BeginItems(list.Count);
                foreach (var item in list)
                {
                    write(item, ref data);
                }

                break;
            case IReadOnlyCollection<T> or ICollection<T>:
                data.BeginItems(items.Count());
                foreach (var item in items)
                {
                    write(item, ref data);
                }

                break;
            default:
                // The count is written before the items, so collect them first.
                WriteList(items.ToList(), write, ref data);
                return;
        }

        data.EndItems();
    }

    public static void WriteMap<T>(IEnumerable<KeyValuePair<string, T>> items, AvroWrite<T> write, ref AvroEncoder data)
    {
        data.BeginItems(items.Count());
        foreach (var (key, value) in items)
        {
            data.WriteString(key);
            write(value, ref data);
        }

        data.EndItems();
    }

    public static Guid GuidOf(string text) => Guid.Parse(text);

    public static Guid GuidOf(byte[] bytes) => new(bytes, bigEndian: true);

    public static string TextOf(Guid guid) => guid.ToString();

    public static byte[] BytesOf(Guid guid) => guid.ToByteArray(bigEndian: true);

    /// <param name="ticksPerUnit">The unit in ticks; less than one for nanoseconds.</param>
    /// <param name="epochTicks">The ticks that the value 0 stands for.</param>
    /// <param name="rangeDescription">The range of the .NET type, for the error message.</param>
    private static long ToTicksInRange(
        long value, double ticksPerUnit, long epochTicks, long min, long max, string rangeDescription)
    {
        var ticksSinceEpoch = ticksPerUnit < 1
            ? value / TimeSpan.NanosecondsPerTick
            : (Int128)value * (long)ticksPerUnit;
        var ticks = ticksSinceEpoch + epochTicks;
        if (ticks < min || ticks > max)
        {
            throw new FormatException(
                $"{value} is not {rangeDescription}, as its .NET type needs. Let the member be a long to read the number itself.");
        }

        return (long)ticks;
    }

    /// <summary>Converts ticks to the unit of an Avro time or timestamp type.</summary>
    public static long UnitsOf(long ticks, double ticksPerUnit)
    {
        var isNanoseconds = ticksPerUnit < 1;
        if (isNanoseconds)
        {
            return checked(ticks * TimeSpan.NanosecondsPerTick);
        }

        return (long)Math.Floor((decimal)ticks / (long)ticksPerUnit);
    }

    public static DateTime ToDateTime(long value, double unit)
    {
        var ticks = ToTicksInRange(
            value, unit, DateTime.UnixEpoch.Ticks, min: 0, DateTime.MaxValue.Ticks, "a time of the years 1 to 9999");
        return new DateTime(ticks, DateTimeKind.Utc);
    }

    public static DateTimeOffset ToDateTimeOffset(long value, double unit) => new(ToDateTime(value, unit));

    /// <remarks>
    /// A time of unspecified kind counts as UTC, so that the data does not depend on the machine's time zone.
    /// </remarks>
    public static long UnitsOf(DateTime time, double unit)
    {
        var utcTime = time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time;
        return UnitsOf(utcTime.Ticks - DateTime.UnixEpoch.Ticks, unit);
    }

    public static long UnitsOf(DateTimeOffset time, double unit) =>
        UnitsOf(time.UtcTicks - DateTime.UnixEpoch.Ticks, unit);

    public static DateOnly ToDateOnly(int days) => DateOnly.FromDateTime(ToDateTime(days, TimeSpan.TicksPerDay));

    public static int ToEpochDays(DateOnly date) =>
        date.DayNumber - DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber;

    public static TimeOnly ToTimeOnly(long value, double unit) =>
        new(ToTicksInRange(value, unit, epochTicks: 0, min: 0, TimeOnly.MaxValue.Ticks, "a time before 24:00"));

    public static long UnitsOf(TimeOnly time, double unit) => UnitsOf(time.Ticks, unit);

    public static TimeSpan ToTimeSpan(long value, double unit) =>
        new(ToTicksInRange(value, unit, epochTicks: 0, long.MinValue, long.MaxValue, "a duration"));

    public static long UnitsOf(TimeSpan time, double unit)
    {
        if (time < TimeSpan.Zero || time >= TimeSpan.FromDays(1))
        {
            throw new FormatException(
                $"A TimeSpan is a time of day in Avro, between 0 and 24 hours, and this one is {time}: let the member be a number for longer ones.");
        }

        return UnitsOf(time.Ticks, unit);
    }

    /// <param name="keepsZeros">
    /// Whether to keep trailing zeros up to the schema's scale, if a decimal can hold that many digits.
    /// </param>
    public static decimal ToDecimal(byte[] bytes, int scale, bool keepsZeros)
    {
        if (bytes.Length > MaxDecimalBytes)
        {
            throw new FormatException($"A decimal of {bytes.Length} bytes is too large.");
        }

        var unscaled = new BigInteger(bytes, isBigEndian: true);
        if (keepsZeros && scale <= MaxDecimalScale && BigInteger.Abs(unscaled) <= (BigInteger)decimal.MaxValue)
        {
            // The second factor is 10^-scale.
            return (decimal)unscaled * new decimal(1, 0, 0, isNegative: false, (byte)scale);
        }

        var magnitude = BigInteger.Pow(10, scale);
        var integerPart = BigInteger.DivRem(unscaled, magnitude, out var remainder);
        if (BigInteger.Abs(integerPart) > (BigInteger)decimal.MaxValue)
        {
            throw new FormatException(
                $"{unscaled}E-{scale} is too large for a decimal. Let the member be a byte[] to read its digits.");
        }

        // Convert the two parts separately, because the unscaled value may have more digits than a decimal.
        if (scale > MaxDecimalScale)
        {
            remainder /= BigInteger.Pow(10, scale - MaxDecimalScale);
            magnitude = BigInteger.Pow(10, MaxDecimalScale);
        }

        var fraction = (decimal)remainder / (decimal)magnitude;
        return (decimal)integerPart + fraction;
    }

    public static byte[] BytesOf(decimal value, int precision, int scale)
    {
        var valueScale = value.Scale;
        Span<int> bits = stackalloc int[4];
        decimal.GetBits(value, bits);
        // The first three words are the 96-bit absolute value, least significant first.
        var unscaled = (new BigInteger((uint)bits[2]) << 64) + (new BigInteger((uint)bits[1]) << 32) + (uint)bits[0];
        if (valueScale > scale)
        {
            unscaled = BigInteger.DivRem(unscaled, BigInteger.Pow(10, valueScale - scale), out var lost);
            if (!lost.IsZero)
            {
                throw new FormatException(
                    $"{value} has more than the {scale} digits behind the point that its schema has: round it, or set [AvroDecimal].");
            }
        }
        else
        {
            unscaled *= BigInteger.Pow(10, scale - valueScale);
        }

        if (unscaled >= BigInteger.Pow(10, precision))
        {
            throw new FormatException(
                $"{value} has more than the {precision} digits that its schema has, of which {scale} stand behind the point: set [AvroDecimal].");
        }

        if (decimal.IsNegative(value))
        {
            unscaled = -unscaled;
        }

        return unscaled.ToByteArray(isBigEndian: true);
    }

    /// <summary>Encodes a decimal as an Avro fixed: the number is sign-extended to the size.</summary>
    public static byte[] BytesOf(decimal value, int precision, int scale, int size)
    {
        var bytes = BytesOf(value, precision, scale);
        var padded = new byte[size];
        if (bytes.Length > size)
        {
            throw new FormatException($"{value} needs {bytes.Length} bytes, and its schema has {size}.");
        }

        var signByte = value < 0 ? byte.MaxValue : (byte)0;
        padded.AsSpan(0, size - bytes.Length).Fill(signByte);
        bytes.CopyTo(padded, size - bytes.Length);
        return padded;
    }

    public static void ThrowNull(string valueName) =>
        throw new FormatException($"{valueName} is null, and its schema has no null there.");

    /// <summary>
    /// Prevents a stack overflow while compiling: types that refer to each other can form a long chain.
    /// </summary>
    public static void CheckDepth()
    {
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw new InvalidSchemaException("The schema is nested too deeply.");
        }
    }

    public static T Fail<T>(string problem) => throw new FormatException(problem);
}

/// <summary>
/// Handles one record type. Compiled code calls it for each nested record, which makes recursive types possible.
/// </summary>
internal sealed class AvroRecordReader<T>
{
    public AvroRead<T> Body { get; set; } = null!;

    public T Read(ref AvroDecoder data)
    {
        // With a recursive type, the data decides the nesting depth, so check the stack.
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw new FormatException("The data is nested too deeply.");
        }

        return Body(ref data);
    }
}

/// <inheritdoc cref="AvroRecordReader{T}"/>
internal sealed class AvroRecordWriter<T>
{
    private readonly AvroLosses<T> _losses = new();

    public AvroWrite<T> Body { get; set; } = null!;

    public void Write(T value, ref AvroEncoder data)
    {
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw new FormatException($"Values of {typeof(T).Name} are nested too deeply: one may contain itself.");
        }

        _losses.Check(value);
        Body(value, ref data);
    }
}
