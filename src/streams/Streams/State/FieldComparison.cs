using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace Milena.Streams;

/// <summary>Compares one value with its copy by their fields, including the private ones.</summary>
internal sealed class FieldComparison
{
    private const int MaxItemsPerCollection = 20;
    private const BindingFlags OwnMembers =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    // Bounds the time and the stack, also for values that refer to themselves.
    private int _remainingValues = 500;

    /// <returns>The path of the first member that differs; null if none was found.</returns>
    public string? FindDifference(object? original, object? copy, string path)
    {
        _remainingValues--;
        if (_remainingValues < 0 || ReferenceEquals(original, copy) || original is Delegate)
        {
            return null;
        }

        if (original is null || copy is null)
        {
            return path;
        }

        var type = original.GetType();
        if (IsInNamespace(type, "System.Text.Json"))
        {
            return null;
        }

        if (original is IEnumerable items && IsCollection(copy))
        {
            return CompareItems(items, (IEnumerable)copy, path);
        }

        if (type != copy.GetType())
        {
            return path;
        }

        // The fields of other framework types hold caches and spare capacity.
        if (original is ITuple || IsInNamespace(type, "System.Collections") || !IsInNamespace(type, "System"))
        {
            return CompareFields(original, copy, path);
        }

        var isEqual = original is IComparable ? original.Equals(copy) : original.ToString() == copy.ToString();
        return isEqual ? null : path;
    }

    private static bool IsInNamespace(Type type, string name) =>
        $"{type.Namespace}.".StartsWith($"{name}.", StringComparison.Ordinal);

    private static bool IsCollection(object value) =>
        value is ICollection
        || (value is IEnumerable && IsInNamespace(value.GetType(), "System.Collections"))
        || value.GetType().GetInterfaces().Any(type => type.Name == typeof(ICollection<>).Name);

    private static IEnumerable<FieldInfo> ListFields(Type? type) =>
        type is null ? [] : type.GetFields(OwnMembers).Concat(ListFields(type.BaseType));

    /// <summary>The property that a generated field belongs to, or else the field.</summary>
    private static MemberInfo FindDeclaration(FieldInfo field) =>
        field.DeclaringType!.GetProperties(OwnMembers)
            .FirstOrDefault<MemberInfo>(property => field.Name == $"<{property.Name}>k__BackingField", field);

    private string? CompareFields(object original, object copy, string path)
    {
        foreach (var field in ListFields(original.GetType()))
        {
            var member = FindDeclaration(field);
            if (member.GetCustomAttribute<JsonIgnoreAttribute>() is { Condition: JsonIgnoreCondition.Always })
            {
                continue;
            }

            if (FindDifference(field.GetValue(original), field.GetValue(copy), $"{path}.{member.Name}") is { } found)
            {
                return found;
            }
        }

        return null;
    }

    private string? CompareItems(IEnumerable original, IEnumerable copy, string path)
    {
        // Enumerating a lazy sequence would run the application's code, and a default ImmutableArray throws.
        if (!IsCollection(original) || original.Equals(copy))
        {
            return null;
        }

        var items = original.Cast<object?>();
        var copiedItems = copy.Cast<object?>();
        if (items.Count() != copiedItems.Count())
        {
            return path;
        }

        if (original.GetType().Name == typeof(ConcurrentBag<>).Name)
        {
            return null;
        }

        var pairs = items.Zip(copiedItems);
        if (original is IDictionary entries && copy is IDictionary copiedEntries)
        {
            pairs = entries.Keys.Cast<object>().Select(key => (entries[key], copiedEntries[key]));
        }

        return pairs.Take(MaxItemsPerCollection)
            .Select(pair => FindDifference(pair.First, pair.Second, $"{path}[]"))
            .FirstOrDefault(found => found is not null);
    }
}
