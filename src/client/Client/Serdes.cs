using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Milena.Client;

/// <summary>
/// Serializes and deserializes keys or values of one type. It is never called for null. Must be thread-safe.
/// </summary>
public interface ISerde<T>
{
    /// <summary>Appends the value's bytes.</summary>
    void Write(T value, IBufferWriter<byte> destination);

    /// <summary>Deserializes a value. The bytes are valid only during the call.</summary>
    /// <exception cref="FormatException">
    /// The bytes are not a value of this type. Other exception types are allowed too.
    /// </exception>
    T Read(ReadOnlySpan<byte> bytes);
}

/// <summary>Gives a serde for any type, in one format. Must be thread-safe.</summary>
public interface ISerdeSource
{
    /// <summary>The serde for a type. It is asked for at each call of the client, so it should be cheap.</summary>
    /// <exception cref="NotSupportedException">The format cannot hold this type.</exception>
    ISerde<T> For<T>();
}

/// <summary>
/// The formats of the Java client's serializers for plain types: text in UTF-8, numbers big-endian, a UUID as text.
/// </summary>
public static class Serdes
{
    private const string NeedsReflection =
        "System.Text.Json reflects on the type, unless the options have a source-generated resolver.";

    private static readonly Dictionary<Type, object> BuiltInSerdes = new()
    {
        [typeof(string)] = new Serde<string>(
            static (value, to) => Encoding.UTF8.GetBytes(value, to), Encoding.UTF8.GetString),
        [typeof(byte[])] = new Serde<byte[]>(static (value, to) => to.Write(value), static bytes => bytes.ToArray()),
        [typeof(ReadOnlyMemory<byte>)] = new Serde<ReadOnlyMemory<byte>>(
            static (value, to) => to.Write(value.Span), static bytes => bytes.ToArray()),
        [typeof(bool)] = new Serde<bool>(
            static (value, to) => WriteBigEndian(value ? (byte)1 : (byte)0, to),
            static bytes => RequireLength(bytes, 1)[0] != 0),
        [typeof(short)] = new Serde<short>(
            WriteBigEndian, static bytes => BinaryPrimitives.ReadInt16BigEndian(RequireLength(bytes, sizeof(short)))),
        [typeof(int)] = new Serde<int>(
            WriteBigEndian, static bytes => BinaryPrimitives.ReadInt32BigEndian(RequireLength(bytes, sizeof(int)))),
        [typeof(long)] = new Serde<long>(
            WriteBigEndian, static bytes => BinaryPrimitives.ReadInt64BigEndian(RequireLength(bytes, sizeof(long)))),
        [typeof(float)] = new Serde<float>(
            static (value, to) => WriteBigEndian(BitConverter.SingleToInt32Bits(value), to),
            static bytes => BinaryPrimitives.ReadSingleBigEndian(RequireLength(bytes, sizeof(float)))),
        [typeof(double)] = new Serde<double>(
            static (value, to) => WriteBigEndian(BitConverter.DoubleToInt64Bits(value), to),
            static bytes => BinaryPrimitives.ReadDoubleBigEndian(RequireLength(bytes, sizeof(double)))),
        [typeof(Guid)] = new Serde<Guid>(
            static (value, to) => Encoding.ASCII.GetBytes(value.ToString(), to),
            static bytes => Guid.Parse(Encoding.ASCII.GetString(bytes))),
    };

    private delegate T ReadFunc<T>(ReadOnlySpan<byte> bytes);

    /// <summary>The built-in serde for text, bytes, <see cref="bool"/>, numbers or <see cref="Guid"/>.</summary>
    /// <exception cref="NotSupportedException">There is none for that type: give one to the call.</exception>
    public static ISerde<T> For<T>() => SerdeCache<T>.Serde
        ?? throw new NotSupportedException(
            $"Keys and values of the type {typeof(T)} need an ISerde, such as Serdes.Json<T>(). "
                + $"Built in are {string.Join(", ", BuiltInSerdes.Keys.Select(type => type.Name))}.");

    /// <summary>
    /// Plain JSON in UTF-8, without a schema or a registry. Reading other bytes throws a <see cref="JsonException"/>.
    /// </summary>
    /// <param name="options">
    /// Null for the default of Milena.Streams: <see cref="JsonSerializerOptions.Web"/>, with support for tuples.
    /// </param>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public static ISerde<T> Json<T>(JsonSerializerOptions? options = null) => Json(options).For<T>();

    /// <summary>Plain JSON for all types, for <see cref="ClientOptions.DefaultSerdes"/>.</summary>
    /// <inheritdoc cref="Json{T}(JsonSerializerOptions?)" path="/param"/>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public static ISerdeSource Json(JsonSerializerOptions? options = null)
    {
        options ??= DefaultJson.Options;
        options.MakeReadOnly(populateMissingResolver: true);
        return new JsonSource(options);
    }

    /// <returns>Null if the source is not one of JSON.</returns>
    internal static JsonSerializerOptions? FindJsonOptions(ISerdeSource source) => (source as JsonSource)?.Options;

    /// <summary>
    /// Returns the built-in serde for the type, or else the fallback's. Throws for the nullable form of a built-in
    /// type, such as <c>int?</c>, because the fallback would encode it differently from <c>int</c>.
    /// </summary>
    internal static ISerde<T> For<T>(ISerdeSource? fallback)
    {
        if (fallback is null)
        {
            return For<T>();
        }

        var type = Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T);
        return BuiltInSerdes.ContainsKey(type) ? For<T>() : fallback.For<T>();
    }

    /// <summary>
    /// Deserializes a key or value as a consumer does, first fetching whatever the serde needs, such as a schema. Use
    /// it for bytes that were not read by a typed consumer.
    /// </summary>
    /// <exception cref="FormatException">
    /// The bytes are not a value of this type. The serde may also throw other exception types.
    /// </exception>
    public static ValueTask<T> ReadAsync<T>(
        this ISerde<T> serde, ReadOnlyMemory<byte> bytes, RecordPart part, CancellationToken cancellation = default)
    {
        if (serde is IRecordSerde<T> recordSerde)
        {
            return ReadPreparedAsync(recordSerde);
        }

        return new ValueTask<T>(serde.Read(bytes.Span));

        async ValueTask<T> ReadPreparedAsync(IRecordSerde<T> recordSerde)
        {
            await recordSerde.PrepareToReadAsync(bytes.Span, part, cancellation).ConfigureAwait(false);
            return recordSerde.Read(bytes.Span, part);
        }
    }

    private static void WriteBigEndian<T>(T number, IBufferWriter<byte> destination)
        where T : IBinaryInteger<T>
    {
        var span = destination.GetSpan(number.GetByteCount());
        var bytesWritten = number.WriteBigEndian(span);
        destination.Advance(bytesWritten);
    }

    private static ReadOnlySpan<byte> RequireLength(ReadOnlySpan<byte> bytes, int length)
    {
        if (bytes.Length != length)
        {
            throw new FormatException($"The value has {bytes.Length} bytes, and its type has {length}.");
        }

        return bytes;
    }

    /// <summary>Caches the serde of a type, to avoid a dictionary lookup for each record.</summary>
    private static class SerdeCache<T>
    {
        public static ISerde<T>? Serde { get; } = BuiltInSerdes.GetValueOrDefault(typeof(T)) as ISerde<T>;
    }

    private sealed class JsonSource(JsonSerializerOptions options) : ISerdeSource
    {
        public JsonSerializerOptions Options => options;

        public ISerde<T> For<T>() => new JsonSerde<T>((JsonTypeInfo<T>)options.GetTypeInfo(typeof(T)));
    }

    private sealed class JsonSerde<T>(JsonTypeInfo<T> type) : ISerde<T>
    {
        public void Write(T value, IBufferWriter<byte> destination) =>
            destination.Write(JsonSerializer.SerializeToUtf8Bytes(value, type));

        public T Read(ReadOnlySpan<byte> bytes) =>
            JsonSerializer.Deserialize(bytes, type)
            ?? throw new JsonException("The JSON is null, and a value was expected.");
    }

    private sealed class Serde<T>(Action<T, IBufferWriter<byte>> write, ReadFunc<T> read) : ISerde<T>
    {
        public void Write(T value, IBufferWriter<byte> destination) => write(value, destination);

        public T Read(ReadOnlySpan<byte> bytes) => read(bytes);
    }
}
