using System.Buffers;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Milena.Client;

namespace Milena.Akka.Persistence.Storage;

/// <summary>JSON of public properties and fields, for events that must come back whole in a recovery.</summary>
/// <remarks>System.Text.Json writes members that it cannot set, and skips them in silence when it reads. So each value is read back first.</remarks>
internal sealed class PlainJson<T> : ISerde<T>
{
    private readonly JsonSerializerOptions _options = new(JsonSerializerDefaults.Web)
    {
        IncludeFields = true,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(UsePrivateSetters).WithAddedModifier(RejectSubclasses),
    };

    /// <exception cref="JsonException">The value would be read as another one.</exception>
    public void Write(T value, IBufferWriter<byte> destination)
    {
        var written = JsonSerializer.SerializeToUtf8Bytes(value, _options);
        var again = JsonSerializer.SerializeToUtf8Bytes(Read(written), _options);
        if (!written.AsSpan().SequenceEqual(again) && !JsonNode.DeepEquals(JsonNode.Parse(written), JsonNode.Parse(again)))
        {
            throw new JsonException(
                $"A {typeof(T).Name} would not be read as it is written. "
                    + "Give each public member a setter, a parameter of the [JsonConstructor], or [JsonIgnore].");
        }

        destination.Write(written);
    }

    public T Read(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize<T>(bytes, _options) ?? throw new JsonException("The JSON is null, and a value was expected.");

    /// <summary>Only the members of the declared class would be written. A subclass that it lists is written by a contract of its own.</summary>
    private static void RejectSubclasses(JsonTypeInfo type)
    {
        if (type is not { Kind: JsonTypeInfoKind.Object, Type.IsSealed: false })
        {
            return;
        }

        type.OnSerializing += value =>
        {
            if (value.GetType() != type.Type)
            {
                throw new JsonException($"A {value.GetType().Name} would be read as a {type.Type.Name}. List it there with [JsonDerivedType].");
            }
        };
    }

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
