using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Milena.Client;

namespace Milena.Schemas.Serdes;

/// <summary>
/// Creates serializers that keep their schemas in a registry, for the methods of <c>Milena.Client</c> that take an
/// <see cref="ISerde{T}"/>.
/// </summary>
/// <remarks>Serializers are cached by type and options, so these methods may be called for every record.</remarks>
public static class SchemaSerdes
{
    private const string NeedsReflection = "The schema follows from the type's members, which trimming may remove.";

    // Bounds the cache: options that are created for each record may hold delegates that are never equal, and would
    // fill the memory.
    private const int MaxCached = 1000;

    private static readonly ConditionalWeakTable<ISchemaRegistry, ConcurrentDictionary<(Type, SchemaFormat, SchemaSerdeOptions?), object>> Cache = [];

    /// <summary>
    /// Avro: for plain classes and records, classes that avrogen has generated (<c>ISpecificRecord</c>), and
    /// <c>GenericRecord</c>.
    /// </summary>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode("Code for each pair of a type and a schema is made at run time.")]
    public static ISerde<T> Avro<T>(this ISchemaRegistry registry, SchemaSerdeOptions? options = null) =>
        GetOrCreateSerde<T>(
            registry, SchemaFormat.Avro, options,
            static options => ApacheAvro.IsLibraryType(typeof(T))
                ? new ApacheAvro<T>(options.Schema)
                : new PlainAvro<T>(options.Schema));

    /// <summary>JSON with a JSON Schema, by <c>System.Text.Json</c>.</summary>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(
        "System.Text.Json makes code at run time, unless the options have a source-generated resolver.")]
    public static ISerde<T> Json<T>(this ISchemaRegistry registry, SchemaSerdeOptions? options = null) =>
        GetOrCreateSerde<T>(
            registry, SchemaFormat.Json, options, static options => new ClrJsonFormat<T>(options.Json, options.Schema));

    /// <summary>Protobuf, for classes that protoc has generated.</summary>
    public static ISerde<T> Protobuf<T>(this ISchemaRegistry registry, SchemaSerdeOptions? options = null)
        where T : class, IMessage<T>, new() =>
        GetOrCreateSerde<T>(
            registry, SchemaFormat.Protobuf, options, static options => new ProtobufMessages<T>(options.Schema));

    /// <summary>
    /// One format for all types, for <see cref="ClientOptions.DefaultSerdes"/>. Classes that protoc has generated are
    /// Protobuf.
    /// </summary>
    /// <remarks>
    /// With <see cref="SchemaFormat.Protobuf"/>, any other type throws a <see cref="NotSupportedException"/> when it is
    /// used.
    /// </remarks>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode("Code for each type is made at run time.")]
    public static ISerdeSource AllTypes(
        this ISchemaRegistry registry, SchemaFormat format, SchemaSerdeOptions? options = null) =>
        new Source(registry, format, options);

    private static ISerde<T> GetOrCreateSerde<T>(
        ISchemaRegistry registry,
        SchemaFormat format,
        SchemaSerdeOptions? options,
        Func<SchemaSerdeOptions, DataFormat<T>> createFormat)
    {
        var serdes = Cache.GetOrCreateValue(registry);
        if (serdes.TryGetValue((typeof(T), format, options), out var cached))
        {
            return (ISerde<T>)cached;
        }

        var effectiveOptions = options ?? new SchemaSerdeOptions();
        if (effectiveOptions.Schema is { } schema && schema.Format != format)
        {
            throw new ArgumentException(
                $"The schema in the options is one of {schema.Format}, and the serializer writes {format}.",
                nameof(options));
        }

        var serde = new SchemaSerde<T>(registry, createFormat(effectiveOptions), effectiveOptions);
        if (serdes.Count >= MaxCached)
        {
            return serde;
        }

        return (ISerde<T>)serdes.GetOrAdd((typeof(T), format, options), serde);
    }

    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode("Code for each type is made at run time.")]
    private sealed class Source(ISchemaRegistry registry, SchemaFormat format, SchemaSerdeOptions? options)
        : ISerdeSource
    {
        private readonly ConcurrentDictionary<Type, object> _serdes = new();

        public ISerde<T> For<T>() =>
            (ISerde<T>)_serdes.GetOrAdd(typeof(T), static (_, source) => source.CreateSerde<T>(), this);

        private object CreateSerde<T>()
        {
            if (typeof(T).IsAssignableTo(typeof(IMessage)))
            {
                // Called by reflection, because the constraints of Protobuf<T> cannot be proven for this T.
                var factory = typeof(SchemaSerdes).GetMethod(nameof(Protobuf))!.MakeGenericMethod(typeof(T));
                return factory.Invoke(null, BindingFlags.DoNotWrapExceptions, null, [registry, options], null)!;
            }

            return format switch
            {
                SchemaFormat.Avro => registry.Avro<T>(options),
                SchemaFormat.Json => registry.Json<T>(options),
                _ => throw new NotSupportedException(
                    $"Protobuf needs a class that protoc has generated, and {typeof(T)} is none."),
            };
        }
    }
}
