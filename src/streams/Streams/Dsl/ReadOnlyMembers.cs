using System.Buffers.Binary;
using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Reads back the properties that have no public setter, and stacks in their order.</summary>
/// <remarks>
/// System.Text.Json writes such properties, and skips them when it reads. Stores keep their values as bytes, so an
/// aggregate would lose them with every record.
/// </remarks>
internal static class ReadOnlyMembers
{
    private const BindingFlags PrivateFields = BindingFlags.Instance | BindingFlags.NonPublic;

    public static JsonSerializerOptions AddTo(JsonSerializerOptions options) => new(options)
    {
        TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(AddSetters).WithAddedModifier(KeepStackOrder),
    };

    /// <summary>A stack is written from its top, and its items are pushed in that order when it is read.</summary>
    private static void KeepStackOrder(JsonTypeInfo type)
    {
        if (type.Type.IsGenericType && type.Type.GetGenericTypeDefinition() == typeof(Stack<>))
        {
            var reverse = new Action<object>(ReverseStack<object>).Method.GetGenericMethodDefinition();
            type.OnDeserialized = reverse.MakeGenericMethod(type.ElementType!).CreateDelegate<Action<object>>();
        }
    }

    private static void ReverseStack<T>(object value)
    {
        var stack = (Stack<T>)value;
        var items = stack.ToArray();
        stack.Clear();
        Array.ForEach(items, stack.Push);
    }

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
            || HasTypeDiscriminators(type)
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

    /// <summary>A derived type without a discriminator is written, but its JSON does not name it.</summary>
    private static bool HasTypeDiscriminators(Type type)
    {
        var derivedTypes = type.GetCustomAttributes<JsonDerivedTypeAttribute>().ToList();
        return derivedTypes.Count > 0 && derivedTypes.TrueForAll(derived => derived.TypeDiscriminator is not null);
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
                || type.Name == typeof(Queue<>).Name
                || type.Name == typeof(Stack<>).Name;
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
        field ??= FindReturnedField(property);
        return field is null ? null : (owner, value) => SetField(field, owner, value);
    }

    /// <summary>Finds the field that a getter returns unchanged. Only its code proves that; a name does not.</summary>
    private static FieldInfo? FindReturnedField(PropertyInfo property)
    {
        const byte Nop = 0x00, LoadThis = 0x02, LoadField = 0x7B, Return = 0x2A;
        const byte StoreLocal = 0x0A, Jump = 0x2B, LoadLocal = 0x06;
        var token = property.GetMethod?.GetMethodBody()?.GetILAsByteArray() switch
        {
            [LoadThis, LoadField, .. var operand, Return] => operand,
            // A getter with braces in a debug build.
            [Nop, LoadThis, LoadField, .. var operand, StoreLocal, Jump, 0, LoadLocal, Return] => operand,
            _ => [],
        };
        if (token.Length != sizeof(int))
        {
            return null;
        }

        var field = property.Module.ResolveField(
            BinaryPrimitives.ReadInt32LittleEndian(token),
            property.DeclaringType!.GenericTypeArguments,
            genericMethodArguments: null);
        return field?.FieldType == property.PropertyType ? field : null;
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
