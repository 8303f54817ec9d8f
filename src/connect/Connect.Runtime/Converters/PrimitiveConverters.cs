using System.Buffers.Binary;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Converts values of one primitive type, with a fixed size and in big-endian order.</summary>
public abstract class PrimitiveConverter<T> : PlainConverter
    where T : struct
{
    private readonly Schema _schema;
    private readonly int _size;

    private protected PrimitiveConverter(Schema schema, int size)
    {
        _schema = schema.Optional();
        _size = size;
    }

    internal sealed override byte[]? Write(SchemaAndValue data)
    {
        if (data.Value is null)
        {
            return null;
        }

        if (data.Value is not T value)
        {
            throw new DataException(
                $"The converter writes {TypeName}, and the value is a {data.Value.GetType().Name}.");
        }

        var bytes = new byte[_size];
        Write(bytes, value);
        return bytes;
    }

    internal sealed override SchemaAndValue Read(byte[]? bytes)
    {
        if (bytes is null)
        {
            return new SchemaAndValue(_schema, null);
        }

        if (bytes.Length != _size)
        {
            throw new DataException(
                $"Failed to deserialize {TypeName}: it has {_size} bytes, and there are {bytes.Length}");
        }

        return new SchemaAndValue(_schema, Read(bytes.AsSpan()));
    }

    private protected abstract void Write(Span<byte> bytes, T value);

    private protected abstract T Read(ReadOnlySpan<byte> bytes);

    private string TypeName => _schema.Type.ToString().ToLowerInvariant();
}

/// <summary>A boolean in a byte, 0 or 1.</summary>
[Plugin("org.apache.kafka.connect.converters.BooleanConverter")]
public sealed class BooleanConverter() : PrimitiveConverter<bool>(Schema.Boolean, sizeof(bool))
{
    private protected override void Write(Span<byte> bytes, bool value) => bytes[0] = value ? (byte)1 : (byte)0;

    private protected override bool Read(ReadOnlySpan<byte> bytes) => bytes[0] switch
    {
        0 => false,
        1 => true,
        var other => throw new DataException($"Failed to deserialize boolean: unexpected byte {other}"),
    };
}

/// <summary>An int16 in two bytes.</summary>
[Plugin("org.apache.kafka.connect.converters.ShortConverter")]
public sealed class ShortConverter() : PrimitiveConverter<short>(Schema.Int16, sizeof(short))
{
    private protected override void Write(Span<byte> bytes, short value) =>
        BinaryPrimitives.WriteInt16BigEndian(bytes, value);

    private protected override short Read(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt16BigEndian(bytes);
}

/// <summary>An int32 in four bytes.</summary>
[Plugin("org.apache.kafka.connect.converters.IntegerConverter")]
public sealed class IntegerConverter() : PrimitiveConverter<int>(Schema.Int32, sizeof(int))
{
    private protected override void Write(Span<byte> bytes, int value) =>
        BinaryPrimitives.WriteInt32BigEndian(bytes, value);

    private protected override int Read(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt32BigEndian(bytes);
}

/// <summary>An int64 in eight bytes.</summary>
[Plugin("org.apache.kafka.connect.converters.LongConverter")]
public sealed class LongConverter() : PrimitiveConverter<long>(Schema.Int64, sizeof(long))
{
    private protected override void Write(Span<byte> bytes, long value) =>
        BinaryPrimitives.WriteInt64BigEndian(bytes, value);

    private protected override long Read(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt64BigEndian(bytes);
}

/// <summary>A float32 in four bytes.</summary>
[Plugin("org.apache.kafka.connect.converters.FloatConverter")]
public sealed class FloatConverter() : PrimitiveConverter<float>(Schema.Float32, sizeof(float))
{
    private protected override void Write(Span<byte> bytes, float value) =>
        BinaryPrimitives.WriteSingleBigEndian(bytes, value);

    private protected override float Read(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadSingleBigEndian(bytes);
}

/// <summary>A float64 in eight bytes.</summary>
[Plugin("org.apache.kafka.connect.converters.DoubleConverter")]
public sealed class DoubleConverter() : PrimitiveConverter<double>(Schema.Float64, sizeof(double))
{
    private protected override void Write(Span<byte> bytes, double value) =>
        BinaryPrimitives.WriteDoubleBigEndian(bytes, value);

    private protected override double Read(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadDoubleBigEndian(bytes);
}

/// <summary>The same conversion for header values.</summary>
[Plugin("org.apache.kafka.connect.converters.BooleanConverter")]
public sealed class BooleanHeaderConverter() : PlainHeaderConverter(new BooleanConverter());

/// <inheritdoc cref="BooleanHeaderConverter"/>
[Plugin("org.apache.kafka.connect.converters.ShortConverter")]
public sealed class ShortHeaderConverter() : PlainHeaderConverter(new ShortConverter());

/// <inheritdoc cref="BooleanHeaderConverter"/>
[Plugin("org.apache.kafka.connect.converters.IntegerConverter")]
public sealed class IntegerHeaderConverter() : PlainHeaderConverter(new IntegerConverter());

/// <inheritdoc cref="BooleanHeaderConverter"/>
[Plugin("org.apache.kafka.connect.converters.LongConverter")]
public sealed class LongHeaderConverter() : PlainHeaderConverter(new LongConverter());

/// <inheritdoc cref="BooleanHeaderConverter"/>
[Plugin("org.apache.kafka.connect.converters.FloatConverter")]
public sealed class FloatHeaderConverter() : PlainHeaderConverter(new FloatConverter());

/// <inheritdoc cref="BooleanHeaderConverter"/>
[Plugin("org.apache.kafka.connect.converters.DoubleConverter")]
public sealed class DoubleHeaderConverter() : PlainHeaderConverter(new DoubleConverter());
