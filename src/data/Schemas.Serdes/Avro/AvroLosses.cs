using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;

namespace Milena.Schemas.Serdes;

/// <summary>
/// Rejects a value that would lose data because its Avro schema has no field for a member. Thread-safe.
/// </summary>
/// <remarks>
/// A read-only member is not serialized. That loses nothing if deserialization produces the same value anyway, for
/// example because the constructor computes it. So the check builds a copy the way a deserializer would, and compares
/// the member in both objects. For types without such members, the check is a single type comparison.
/// </remarks>
internal sealed class AvroLosses<T>
{
    private const BindingFlags PublicInstance = BindingFlags.Public | BindingFlags.Instance;

    private readonly ClrRecord _record = ClrTypes.GetRecord(typeof(T));
    private readonly List<MemberInfo> _unmappedMembers;
    private readonly ConcurrentDictionary<Type, MemberInfo?> _addedMemberBySubclass = new();

    public AvroLosses()
    {
        var mappedNames = _record.Members.Select(member => member.Property.Name).ToHashSet();
        _unmappedMembers = [.. GetDataMembers(typeof(T)).Where(member => !mappedNames.Contains(member.Name))];
    }

    /// <exception cref="NotSupportedException">A reader would not get all data of the value.</exception>
    public void Check(T value)
    {
        if (!typeof(T).IsValueType)
        {
            CheckSubclassAddsNoData(value!.GetType());
        }

        if (_unmappedMembers.Count > 0 && FindLostMember(value!) is { } lost)
        {
            throw new NotSupportedException(
                $"{typeof(T).Name}.{lost.Name} would be lost, because Avro has only the public properties that can be set. Make it one, with 'set', "
                + "'init' or a parameter of the constructor, or mark it with [IgnoreDataMember].");
        }
    }

    private void CheckSubclassAddsNoData(Type type)
    {
        if (type == typeof(T))
        {
            return;
        }

        var added = _addedMemberBySubclass.GetOrAdd(type, FindMemberAddedBySubclass);
        if (added is not null)
        {
            throw new NotSupportedException(
                $"A {type.Name} is written as {typeof(T).Name}, which would lose its member {added.Name}. Use a serializer of {type.Name}, "
                + "or mark the member with [IgnoreDataMember].");
        }
    }

    /// <summary>The public members that hold data. Properties that are only computed do not.</summary>
    private static IEnumerable<MemberInfo> GetDataMembers(Type type) => type.GetProperties(PublicInstance)
        .Where(IsDataProperty)
        .Concat<MemberInfo>(type.GetFields(PublicInstance))
        .Where(member => !member.IsDefined(typeof(IgnoreDataMemberAttribute)));

    private static bool IsDataProperty(PropertyInfo property)
    {
        if (property.GetMethod is not { IsPublic: true } getter || property.GetIndexParameters().Length > 0)
        {
            return false;
        }

        var isAutoProperty = getter.IsDefined(typeof(CompilerGeneratedAttribute));
        if (isAutoProperty)
        {
            return true;
        }

        // Reflection shows a private setter only on the class that declares it.
        var declaredProperties = property.DeclaringType!.GetProperties(PublicInstance | BindingFlags.DeclaredOnly);
        return declaredProperties.Any(declared => declared.Name == property.Name && declared.CanWrite);
    }

    private static MemberInfo? FindMemberAddedBySubclass(Type derived) =>
        GetDataMembers(derived).FirstOrDefault(IsDeclaredBySubclass);

    private static bool IsDeclaredBySubclass(MemberInfo member)
    {
        var firstDeclaration = member is PropertyInfo property ? property.GetMethod!.GetBaseDefinition() : member;
        return !firstDeclaration.DeclaringType!.IsAssignableFrom(typeof(T));
    }

    private static object? GetMemberValue(MemberInfo member, object instance) =>
        member is PropertyInfo property ? property.GetValue(instance) : ((FieldInfo)member).GetValue(instance);

    /// <summary>Compares contents, because most classes are equal only to themselves.</summary>
    /// <param name="inProgress">The objects that are being compared. One that is met again is part of a cycle.</param>
    private static bool HaveEqualContents(object? left, object? right, HashSet<object> inProgress)
    {
        if (Equals(left, right))
        {
            return true;
        }

        if (left is null or string or Pointer || left.GetType().IsPrimitive || right is null)
        {
            return false;
        }

        var areBothCollections = left is IEnumerable && right is IEnumerable;
        if (left.GetType() != right.GetType() && !areBothCollections)
        {
            return false;
        }

        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (!inProgress.Add(left))
        {
            return true;
        }

        var leftParts = GetItemsOrFieldValues(left).ToList();
        var rightParts = GetItemsOrFieldValues(right).ToList();
        var areSame = leftParts.Count == rightParts.Count
            && leftParts.Zip(rightParts).All(pair => HaveEqualContents(pair.First, pair.Second, inProgress));
        inProgress.Remove(left);
        return areSame;
    }

    /// <summary>The items of a collection, or else all fields.</summary>
    private static IEnumerable<object?> GetItemsOrFieldValues(object value)
    {
        if (value is IEnumerable items and not ValueType)
        {
            return items.Cast<object?>();
        }

        return GetFieldsIncludingInherited(value.GetType()).Select(field => field.GetValue(value));
    }

    private static IEnumerable<FieldInfo> GetFieldsIncludingInherited(Type? type)
    {
        if (type is null)
        {
            return [];
        }

        var declaredFields = type.GetFields(PublicInstance | BindingFlags.NonPublic | BindingFlags.DeclaredOnly);
        return declaredFields.Concat(GetFieldsIncludingInherited(type.BaseType));
    }

    private MemberInfo? FindLostMember(object value)
    {
        var copy = ConstructCopy(value);
        foreach (var member in _record.Members.Where(member => member.Parameter is null))
        {
            member.Property.SetValue(copy, member.Property.GetValue(value));
        }

        var inProgress = new HashSet<object>(ReferenceEqualityComparer.Instance) { value };
        return _unmappedMembers.Find(
            member => !HaveEqualContents(GetMemberValue(member, value), GetMemberValue(member, copy), inProgress));
    }

    private object ConstructCopy(object value)
    {
        if (_record.Constructor is not { } constructor)
        {
            return Activator.CreateInstance(typeof(T))!;
        }

        var parameters = constructor.GetParameters();
        var arguments = new object?[parameters.Length];
        foreach (var parameter in parameters)
        {
            var property = _record.Members.First(member => member.Parameter?.Position == parameter.Position).Property;
            arguments[parameter.Position] = property.GetValue(value);
        }

        return constructor.Invoke(arguments);
    }
}
