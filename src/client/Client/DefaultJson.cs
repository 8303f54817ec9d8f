using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Milena.Client;

/// <summary>
/// The default JSON options. They write a type's properties; for a type without any, such as a tuple, its public
/// fields.
/// </summary>
/// <remarks>
/// Fields of a type that has properties are omitted. Including them would change the bytes of serialized keys, so that
/// state stored under the existing keys would no longer be found.
/// </remarks>
[RequiresUnreferencedCode("System.Text.Json reflects on the type.")]
[RequiresDynamicCode("System.Text.Json reflects on the type.")]
internal static class DefaultJson
{
    public static JsonSerializerOptions Options { get; } = new(JsonSerializerDefaults.Web)
    {
        IncludeFields = true,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(OmitFieldsIfTypeHasProperties),
    };

    private static void OmitFieldsIfTypeHasProperties(JsonTypeInfo type)
    {
        var fields = type.Properties
            .Where(
                member => member.AttributeProvider is FieldInfo field && !field.IsDefined(typeof(JsonIncludeAttribute)))
            .ToList();
        if (fields.Count < type.Properties.Count)
        {
            fields.ForEach(field => type.Properties.Remove(field));
        }
    }
}
