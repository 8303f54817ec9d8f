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
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic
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
        (JsonObject members, JsonObject others) when members.Count == others.Count =>
            members.Select(member => FindDifferingPath(member.Value, others[member.Key], $"{path}/{member.Key}"))
                .FirstOrDefault(IsFound),
        (JsonArray items, JsonArray others) when items.Count == others.Count =>
            items.Select((item, index) => FindDifferingPath(item, others[index], $"{path}/{index}"))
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

    /// <summary>The JSON of a collection has only its items.</summary>
    private static void RejectMembersOfCollections(JsonTypeInfo type)
    {
        if (type.Kind is not (JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary))
        {
            return;
        }

        var lost = GetComparedFields(type.Type).Select(found => found.Member).FirstOrDefault(IsPublicApplicationMember);
        if (lost is not null)
        {
            throw new JsonException(
                $"A {type.Type.Name} is stored as its items, without {lost.Name}. Move that member, or mark it [JsonIgnore].");
        }
    }

    private static bool IsPublicApplicationMember(MemberInfo member)
    {
        var isPublic = member is PropertyInfo { GetMethod.IsPublic: true } or FieldInfo { IsPublic: true };
        return isPublic && member.DeclaringType!.Namespace?.Split('.') is not ["System", ..];
    }

    /// <returns>
    /// Each field with its automatic property, or else with itself. Members that are ignored or have a converter are
    /// left out.
    /// </returns>
    private static IEnumerable<(FieldInfo Field, MemberInfo Member)> GetComparedFields(Type type)
    {
        for (var owner = type; owner is not null; owner = owner.BaseType)
        {
            foreach (var field in owner.GetFields(Declared)
                .Where(field => !field.FieldType.IsAssignableTo(typeof(Delegate))))
            {
                MemberInfo? autoProperty = Array.Find(
                    owner.GetProperties(Declared), property => field.Name == $"<{property.Name}>k__BackingField");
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
