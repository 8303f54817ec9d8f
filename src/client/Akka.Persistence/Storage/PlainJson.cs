using System.Buffers;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Milena.Client;

namespace Milena.Akka.Persistence.Storage;

/// <summary>Serializes public properties and fields as JSON, and rejects values that would lose data.</summary>
/// <remarks>
/// System.Text.Json writes members that it cannot set, and silently skips them when it reads. To detect this, each
/// value is deserialized again and compared with the original before it is stored.
/// </remarks>
internal sealed class PlainJson<T>(StoreWarnings warnings) : ISerde<T>
{
    private readonly JsonSerializerOptions _options = CreateOptions(JsonUnmappedMemberHandling.Skip);
    private readonly JsonSerializerOptions _strictOptions = CreateOptions(JsonUnmappedMemberHandling.Disallow);
    private volatile bool _hasReportedUnknownMember;

    /// <exception cref="JsonException">The value does not survive a round trip through JSON.</exception>
    public void Write(T value, IBufferWriter<byte> destination)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(value, _options);
        var copy = Deserialize(json, _options);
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

    public T Read(ReadOnlySpan<byte> bytes)
    {
        if (_hasReportedUnknownMember)
        {
            return Deserialize(bytes, _options);
        }

        try
        {
            return Deserialize(bytes, _strictOptions);
        }
        catch (JsonException e)
        {
            // This throws again unless an unknown member was the cause.
            var value = Deserialize(bytes, _options);
            _hasReportedUnknownMember = true;
            warnings.ReportUnknownMember(typeof(T), e.Path);
            return value;
        }
    }

    private static JsonSerializerOptions CreateOptions(JsonUnmappedMemberHandling unknownMembers) =>
        new(JsonSerializerDefaults.Web)
        {
            IncludeFields = true,
            TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(UsePrivateSetters),
            UnmappedMemberHandling = unknownMembers,
        };

    private static T Deserialize(ReadOnlySpan<byte> bytes, JsonSerializerOptions options) =>
        JsonSerializer.Deserialize<T>(bytes, options)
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
