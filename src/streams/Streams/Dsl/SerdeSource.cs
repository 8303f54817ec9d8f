using System.Buffers;
using System.Text.Json;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Provides the default serdes, which are used where a topology specifies none.</summary>
public abstract class SerdeSource
{
    private static readonly JsonSerializerOptions DefaultOptions = ReadOnlyMembers.AddTo(DefaultJson.Options);

    /// <summary>
    /// Uses <see cref="Serdes"/> for strings, bytes and numbers, and JSON for other types. The JSON contains a type's
    /// properties, or else its fields. Properties with a private setter or a backing field are read back too.
    /// </summary>
    public static SerdeSource Default { get; } = new JsonSource(DefaultOptions);

    /// <summary>As <see cref="Default"/>, with JSON written and read as these options say.</summary>
    public static SerdeSource Json(JsonSerializerOptions options) => new JsonSource(options);

    /// <summary>Uses the same serdes as a client with these <see cref="ClientOptions.DefaultSerdes"/>.</summary>
    /// <remarks>Unsupported types, such as tuples in Avro, fall back to <see cref="Default"/>.</remarks>
    public static SerdeSource Of(ISerdeSource source)
    {
        // State would lose the members that the client's default JSON writes and does not read back.
        var isDefaultJson = Serdes.FindJsonOptions(source) == DefaultJson.Options;
        return isDefaultJson ? Default : new ClientSource(source);
    }

    /// <summary>The format for keys and values of a type. Never null.</summary>
    public abstract ISerde<T> For<T>();

    /// <returns>Null if <see cref="Serdes"/> has none.</returns>
    private protected static ISerde<T>? FindBuiltInSerde<T>() => Known<T>.Serde;

    private sealed class JsonSource(JsonSerializerOptions options) : SerdeSource
    {
        public override ISerde<T> For<T>() => FindBuiltInSerde<T>() ?? new JsonSerde<T>(options);
    }

    private sealed class ClientSource(ISerdeSource source) : SerdeSource
    {
        public override ISerde<T> For<T>()
        {
            try
            {
                return FindBuiltInSerde<T>() ?? source.For<T>();
            }
            catch (NotSupportedException)
            {
                return Default.For<T>();
            }
        }
    }

    /// <summary>Caches the built-in serde of a type, or null if the type has none.</summary>
    private static class Known<T>
    {
        public static ISerde<T>? Serde { get; } = FindSerde();

        private static ISerde<T>? FindSerde()
        {
            if (Nullable.GetUnderlyingType(typeof(T)) is { } underlying)
            {
                var underlyingSerde = typeof(Known<>).MakeGenericType(underlying)
                    .GetProperty(nameof(Serde))!.GetValue(null);
                if (underlyingSerde is null)
                {
                    return null;
                }

                return (ISerde<T>)Activator.CreateInstance(typeof(NullableSerde<>).MakeGenericType(underlying))!;
            }

            try
            {
                return Serdes.For<T>();
            }
            catch (NotSupportedException)
            {
                return null;
            }
        }
    }

    /// <summary>
    /// Writes a nullable type like its underlying type. That is enough, because a serde is never called for null.
    /// </summary>
    private sealed class NullableSerde<T> : ISerde<T?>
        where T : struct
    {
        private readonly ISerde<T> _serde = Serdes.For<T>();

        public void Write(T? value, IBufferWriter<byte> destination) => _serde.Write(value!.Value, destination);

        public T? Read(ReadOnlySpan<byte> bytes) => _serde.Read(bytes);
    }

    private sealed class JsonSerde<T>(JsonSerializerOptions options) : ILossySerde<T>
    {
        public RoundTripCheck<T> RoundTripCheck => field ??= new(this);

        public void Write(T value, IBufferWriter<byte> destination)
        {
            using var writer = new Utf8JsonWriter(destination);
            JsonSerializer.Serialize(writer, value, options);
        }

        public T Read(ReadOnlySpan<byte> bytes) =>
            JsonSerializer.Deserialize<T>(bytes, options)
            ?? throw new FormatException("The JSON is null, and a value was expected.");
    }
}
