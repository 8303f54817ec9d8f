using System.Buffers;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Milena.Client;

namespace Milena.Akka.Persistence.Storage;

/// <summary>Serializes public properties and fields as JSON, and rejects values that would lose data.</summary>
/// <remarks>
/// System.Text.Json writes members that it cannot set, and silently skips them when it reads. To detect this, each
/// value is deserialized again and compared with the original before it is stored.
/// </remarks>
internal sealed class PlainJson<T> : ISerde<T>
{
    private readonly JsonSerializerOptions _options = new(JsonSerializerDefaults.Web)
    {
        IncludeFields = true,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(UsePrivateSetters),
    };

    /// <exception cref="JsonException">The value does not survive a round trip through JSON.</exception>
    public void Write(T value, IBufferWriter<byte> destination)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(value, _options);
        var copy = Read(json);
        // This also runs the getters of the copy, so that both values have filled the same caches when their fields are
        // compared.
        var copyJson = JsonSerializer.SerializeToUtf8Bytes(copy, _options);
        if (!json.AsSpan().SequenceEqual(copyJson)
            && !JsonNode.DeepEquals(JsonNode.Parse(json), JsonNode.Parse(copyJson)))
        {
            throw new JsonException(
                $"A {typeof(T).Name} would not be read as it is written. "
                    + "Give each public member a setter, a parameter of the [JsonConstructor], or [JsonIgnore].");
        }

        if (FieldComparer.FindDifference(value, copy) is { } path)
        {
            throw new JsonException(
                $"A {typeof(T).Name} would be read with another value at {path}. Make that member public, or give a cache's field [JsonIgnore]. "
                    + "A subclass needs [JsonDerivedType] with a discriminator, and a member of type object needs a more exact type.");
        }

        destination.Write(json);
    }

    public T Read(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize<T>(bytes, _options)
        ?? throw new JsonException("The JSON is null, and a value was expected.");

    private static void UsePrivateSetters(JsonTypeInfo type)
    {
        foreach (var member in type.Properties)
        {
            if (member is { Get: not null, Set: null, AttributeProvider: PropertyInfo { CanWrite: true } property })
            {
                member.Set = property.SetValue;
            }
        }
    }
}
