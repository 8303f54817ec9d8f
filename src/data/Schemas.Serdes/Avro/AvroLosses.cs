using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;

namespace Milena.Schemas.Serdes;

/// <summary>Refuses a value that holds data for which the schema of its type has no field. Thread-safe.</summary>
/// <remarks>
/// A member that cannot be set is no loss if a reader gets the same value for it, as when the constructor computes it. So such a member is compared
/// with that of a copy, which is made as a reader makes it. Types without such members pay one comparison of types.
/// </remarks>
internal sealed class AvroLosses<T>
{
    private const BindingFlags Public = BindingFlags.Public | BindingFlags.Instance;

    private readonly ClrRecord _record = ClrTypes.RecordOf(typeof(T));
    private readonly List<MemberInfo> _leftOut;
    private readonly ConcurrentDictionary<Type, MemberInfo?> _added = new();

    public AvroLosses() => _leftOut = [.. StoredIn(typeof(T)).Where(info => !_record.Members.Any(member => member.Property.Name == info.Name))];

    /// <exception cref="NotSupportedException">A reader would not get all data of the value.</exception>
    public void Check(T value)
    {
        if (!typeof(T).IsValueType && value!.GetType() is var type && type != typeof(T) && _added.GetOrAdd(type, FindAdded) is { } added)
        {
            throw new NotSupportedException(
                $"A {type.Name} is written as {typeof(T).Name}, which would lose its member {added.Name}. Use a serializer of {type.Name}, "
                + "or mark the member with [IgnoreDataMember].");
        }

        if (_leftOut.Count > 0 && FindLost(value!) is { } lost)
        {
            throw new NotSupportedException(
                $"{typeof(T).Name}.{lost.Name} would be lost, because Avro has only the public properties that can be set. Make it one, with 'set', "
                + "'init' or a parameter of the constructor, or mark it with [IgnoreDataMember].");
        }
    }

    /// <summary>The public members that hold data. Properties that are only computed do not.</summary>
    private static IEnumerable<MemberInfo> StoredIn(Type type) => type.GetProperties(Public)
        .Where(property => property.GetMethod is { IsPublic: true } getter && property.GetIndexParameters().Length == 0
            // Reflection shows a private setter only on the class that declares it.
            && (getter.IsDefined(typeof(CompilerGeneratedAttribute))
                || property.DeclaringType!.GetProperties(Public | BindingFlags.DeclaredOnly).Any(own => own.Name == property.Name && own.CanWrite)))
        .Concat<MemberInfo>(type.GetFields(Public))
        .Where(member => !member.IsDefined(typeof(IgnoreDataMemberAttribute)));

    private static MemberInfo? FindAdded(Type derived) => StoredIn(derived).FirstOrDefault(member =>
        !(member is PropertyInfo property ? property.GetMethod!.GetBaseDefinition() : member).DeclaringType!.IsAssignableFrom(typeof(T)));

    private static object? ValueOf(MemberInfo member, object of) =>
        member is PropertyInfo property ? property.GetValue(of) : ((FieldInfo)member).GetValue(of);

    /// <summary>Compares contents, because most classes are equal only to themselves.</summary>
    /// <param name="begun">The objects that are being compared. One that is met again is part of a cycle.</param>
    private static bool AreSame(object? left, object? right, HashSet<object> begun)
    {
        if (Equals(left, right))
        {
            return true;
        }

        if (left is null or string or Pointer || left.GetType().IsPrimitive || right is null
            || (left.GetType() != right.GetType() && !(left is IEnumerable && right is IEnumerable)))
        {
            return false;
        }

        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (!begun.Add(left))
        {
            return true;
        }

        var parts = PartsOf(left).ToList();
        var others = PartsOf(right).ToList();
        var areSame = parts.Count == others.Count && parts.Zip(others).All(pair => AreSame(pair.First, pair.Second, begun));
        begun.Remove(left);
        return areSame;
    }

    /// <summary>The items of a collection, or else all fields.</summary>
    private static IEnumerable<object?> PartsOf(object value)
    {
        return value is IEnumerable items and not ValueType
            ? items.Cast<object?>()
            : FieldsOf(value.GetType()).Select(field => field.GetValue(value));

        static IEnumerable<FieldInfo> FieldsOf(Type? type) =>
            type is null ? [] : type.GetFields(Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly).Concat(FieldsOf(type.BaseType));
    }

    private MemberInfo? FindLost(object value)
    {
        var copy = _record.Constructor is { } constructor
            ? constructor.Invoke(
                [.. constructor.GetParameters()
                    .Select(parameter => _record.Members.First(member => member.Parameter == parameter).Property.GetValue(value))])
            : Activator.CreateInstance(typeof(T))!;
        foreach (var member in _record.Members.Where(member => member.Parameter is null))
        {
            member.Property.SetValue(copy, member.Property.GetValue(value));
        }

        var begun = new HashSet<object>(ReferenceEqualityComparer.Instance) { value };
        return _leftOut.Find(member => !AreSame(ValueOf(member, value), ValueOf(member, copy), begun));
    }
}
