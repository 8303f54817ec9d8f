using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Reads back the properties that have no public setter.</summary>
/// <remarks>
/// System.Text.Json writes such properties, and skips them when it reads. Stores keep their values as bytes, so an
/// aggregate would lose them with every record.
/// </remarks>
internal static class ReadOnlyMembers
{
    private const BindingFlags PrivateFields = BindingFlags.Instance | BindingFlags.NonPublic;

    public static JsonSerializerOptions AddTo(JsonSerializerOptions options) => new(options)
    {
        TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(AddSetters),
    };

    private static void AddSetters(JsonTypeInfo type)
    {
        if (type.Type.GetCustomAttribute<JsonObjectCreationHandlingAttribute>() is not null)
        {
            return;
        }

        foreach (var member in type.Properties.Where(member => member is { Get: not null, Set: null }))
        {
            if (member is { AttributeProvider: PropertyInfo property, ObjectCreationHandling: null }
                && !member.IsExtensionData
                && CanCreate(property.PropertyType, visited: []))
            {
                member.Set = property.CanWrite ? property.SetValue : CreateFieldSetter(property);
            }
        }
    }

    /// <summary>
    /// Whether JSON can describe a value of the type. Reading another type would fail the record, or replace what the
    /// owner's constructor has made with an empty value.
    /// </summary>
    private static bool CanCreate(Type type, HashSet<Type> visited)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (!visited.Add(type)
            || type.IsDefined(typeof(JsonDerivedTypeAttribute))
            || type.IsDefined(typeof(JsonConverterAttribute)))
        {
            return true;
        }

        var contract = DefaultJson.Options.TypeInfoResolver!.GetTypeInfo(type, DefaultJson.Options)!;
        return contract.Kind switch
        {
            JsonTypeInfoKind.None => type != typeof(object),
            JsonTypeInfoKind.Object => HasUsableConstructor(contract) && CanFillMembers(contract, visited),
            _ => CanCreateCollection(type) && CanCreate(contract.ElementType!, visited),
        };
    }

    private static bool CanFillMembers(JsonTypeInfo contract, HashSet<Type> visited)
    {
        var members = contract.Properties.Where(HoldsState).ToList();
        return members.Count > 0 && members.TrueForAll(member => CanCreate(member.PropertyType, visited));
    }

    private static bool HoldsState(JsonPropertyInfo member)
    {
        if (member.Set is not null || member.AssociatedParameter is not null)
        {
            return true;
        }

        return member is { Get: not null, AttributeProvider: PropertyInfo property }
            && (property.CanWrite || CreateFieldSetter(property) is not null);
    }

    private static bool CanCreateCollection(Type type)
    {
        if (type.IsArray || type.Namespace == "System.Collections.Immutable")
        {
            return true;
        }

        if (!type.IsInterface)
        {
            var isFillable = type.GetInterface(typeof(ICollection<>).Name) is not null
                || type.Name == typeof(Queue<>).Name;
            return isFillable && type.GetConstructor(Type.EmptyTypes) is not null;
        }

        return type.Namespace == "System.Collections.Generic" && type.Name != typeof(IReadOnlySet<>).Name;
    }

    private static bool HasUsableConstructor(JsonTypeInfo contract)
    {
        if (contract.ConstructorAttributeProvider is not ConstructorInfo constructor)
        {
            return contract.CreateObject is not null;
        }

        var boundCount = contract.Properties.Count(member => member.AssociatedParameter is not null);
        return boundCount == constructor.GetParameters().Length;
    }

    /// <returns>Null for a computed property.</returns>
    private static Action<object, object?>? CreateFieldSetter(PropertyInfo property)
    {
        List<string> names = [$"<{property.Name}>k__BackingField"];
        if (property.PropertyType != typeof(string) && property.PropertyType.IsAssignableTo(typeof(IEnumerable)))
        {
            // Only for collections: another property may well convert the value of the field that has its name.
            var name = JsonNamingPolicy.CamelCase.ConvertName(property.Name);
            names.AddRange([$"_{name}", $"{name}_", name]);
        }

        var field = names.Select(name => property.DeclaringType!.GetField(name, PrivateFields))
            .FirstOrDefault(field => property.PropertyType.IsAssignableFrom(field?.FieldType));
        return field is null ? null : (owner, value) => SetField(field, owner, value);
    }

    private static void SetField(FieldInfo field, object owner, object? value)
    {
        if (value is null || TryFillCollection(field.GetValue(owner), value))
        {
            return;
        }

        if (field.FieldType.IsInstanceOfType(value))
        {
            field.SetValue(owner, value);
        }
    }

    /// <summary>Fills the empty collection that the constructor has made, which keeps its type and comparer.</summary>
    private static bool TryFillCollection(object? target, object value)
    {
        // A list has no comparer, so it can be replaced.
        if (target is null || (target is IList && target.GetType() == value.GetType()))
        {
            return false;
        }

        var collection = target.GetType().GetInterface(typeof(ICollection<>).Name);
        var isFillable = collection?.GetProperty(nameof(ICollection<>.IsReadOnly))!.GetValue(target) is false
            && collection.GetProperty(nameof(ICollection<>.Count))!.GetValue(target) is 0;
        if (!isFillable)
        {
            return false;
        }

        var add = collection!.GetMethod(nameof(ICollection<>.Add))!;
        foreach (var item in (IEnumerable)value)
        {
            add.Invoke(target, [item]);
        }

        return true;
    }
}
