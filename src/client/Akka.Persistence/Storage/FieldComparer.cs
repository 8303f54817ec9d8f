using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// Compares two values by what their JSON does not show: their classes, and all their fields, also private ones.
/// </summary>
/// <remarks>
/// System.Text.Json walks the values, so collections and scalars mean the same here as in the stored JSON.
/// </remarks>
internal static class FieldComparer
{
    private const BindingFlags DeclaredInstanceMembers = BindingFlags.Instance | BindingFlags.Public
        | BindingFlags.NonPublic
        | BindingFlags.DeclaredOnly;

    private static readonly JsonSerializerOptions Options = new()
    {
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        ReferenceHandler = ReferenceHandler.IgnoreCycles,
        Converters =
        {
            new AsText<string>(text => text),
            new AsText<char>(char.ToString),
            new AsText<object>(GetClassName),
        },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver()
            .WithAddedModifier(UseFields)
            .WithAddedModifier(RejectMembersOfCollections),
    };

    /// <returns>The path of a field that differs; null if there is none.</returns>
    /// <exception cref="JsonException">A value has something that JSON cannot hold.</exception>
    public static string? FindDifference<T>(T first, T second)
    {
        var left = JsonSerializer.SerializeToUtf8Bytes(first, Options);
        var right = JsonSerializer.SerializeToUtf8Bytes(second, Options);
        if (left.AsSpan().SequenceEqual(right))
        {
            return null;
        }

        return FindDifferingPath(JsonNode.Parse(left), JsonNode.Parse(right), "$");
    }

    private static string? FindDifferingPath(JsonNode? left, JsonNode? right, string path) => (left, right) switch
    {
        (JsonObject leftMembers, JsonObject rightMembers) when leftMembers.Count == rightMembers.Count =>
            leftMembers.Select(
                member => FindDifferingPath(member.Value, rightMembers[member.Key], $"{path}/{member.Key}"))
                .FirstOrDefault(IsFound),
        (JsonArray leftItems, JsonArray rightItems) when leftItems.Count == rightItems.Count =>
            leftItems.Select((item, index) => FindDifferingPath(item, rightItems[index], $"{path}/{index}"))
                .FirstOrDefault(IsFound),
        _ => JsonNode.DeepEquals(left, right) ? null : path,
    };

    private static bool IsFound(string? path) => path is not null;

    private static string GetClassName(object value) => value.GetType().ToString();

    private static void UseFields(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object)
        {
            return;
        }

        type.OnSerializing = null;
        type.OnSerialized = null;
        type.Properties.Clear();
        AddProperty("class", typeof(string), GetClassName);
        foreach (var (field, member) in GetComparedFields(type.Type))
        {
            AddProperty($"{member.DeclaringType!.Name}.{member.Name}", field.FieldType, field.GetValue);
        }

        void AddProperty(string name, Type propertyType, Func<object, object?> getter)
        {
            var property = type.CreateJsonPropertyInfo(propertyType, name);
            property.Get = getter;
            type.Properties.Add(property);
        }
    }

    /// <summary>
    /// Throws for a collection type that has public data members, because JSON stores only its items.
    /// </summary>
    private static void RejectMembersOfCollections(JsonTypeInfo type)
    {
        if (type.Kind is not (JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary))
        {
            return;
        }

        var unserializedMember = GetComparedFields(type.Type)
            .Select(found => found.Member)
            .FirstOrDefault(IsPublicApplicationMember);
        if (unserializedMember is not null)
        {
            throw new JsonException(
                $"A {type.Type.Name} is stored as its items, without {unserializedMember.Name}. Move that member, or mark it [JsonIgnore].");
        }
    }

    private static bool IsPublicApplicationMember(MemberInfo member)
    {
        var isPublic = member is PropertyInfo { GetMethod.IsPublic: true } or FieldInfo { IsPublic: true };
        return isPublic && member.DeclaringType!.Namespace?.Split('.') is not ["System", ..];
    }

    /// <returns>
    /// Each field, paired with the auto-property that it backs, or with itself if it is not a backing field. Members
    /// that are ignored or have a converter are left out.
    /// </returns>
    private static IEnumerable<(FieldInfo Field, MemberInfo Member)> GetComparedFields(Type type)
    {
        for (var owner = type; owner is not null; owner = owner.BaseType)
        {
            foreach (var field in owner.GetFields(DeclaredInstanceMembers)
                .Where(field => !field.FieldType.IsAssignableTo(typeof(Delegate))))
            {
                MemberInfo? autoProperty = Array.Find(
                    owner.GetProperties(DeclaredInstanceMembers),
                    property => field.Name == $"<{property.Name}>k__BackingField");
                var member = autoProperty ?? field;
                var isIgnored = member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition
                    == JsonIgnoreCondition.Always;
                if (!isIgnored && !member.IsDefined(typeof(JsonConverterAttribute)))
                {
                    yield return (field, member);
                }
            }
        }
    }

    private sealed class AsText<T>(Func<T, string> textOf) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException("Fields are only written.");

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WriteStringValue(EncodeText(value));

        public override void WriteAsPropertyName(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WritePropertyName(EncodeText(value));

        private byte[] EncodeText(T value) => Headers.StrictUtf8.GetBytes(textOf(value));
    }
}
