using System.Reflection;
using System.Reflection.Metadata;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Compares the names that an assembly uses from <c>Milena.Connect.Api</c> with this program's API.</summary>
/// <remarks>.NET would report a missing one only when a task first reaches the code that uses it.</remarks>
internal static class ApiReferences
{
    private const BindingFlags AllMembers = BindingFlags.Public | BindingFlags.NonPublic
        | BindingFlags.Instance | BindingFlags.Static | BindingFlags.FlattenHierarchy;

    private static readonly Assembly ApiAssembly = typeof(Connector).Assembly;

    /// <param name="api">The assembly's reference to the API.</param>
    /// <returns>The first type or member that the API lacks; null if it has all.</returns>
    public static string? FindMissing(MetadataReader metadata, AssemblyReferenceHandle api)
    {
        var types = new Dictionary<EntityHandle, Type>();
        foreach (var handle in metadata.TypeReferences)
        {
            if (FindTypeName(metadata, handle, api) is not { } name)
            {
                continue;
            }

            if (ApiAssembly.GetType(name) is not { IsVisible: true } type)
            {
                return name;
            }

            types[handle] = type;
        }

        foreach (var member in metadata.MemberReferences.Select(metadata.GetMemberReference))
        {
            var name = metadata.GetString(member.Name);
            if (types.TryGetValue(member.Parent, out var type) && type.GetMember(name, AllMembers).Length == 0)
            {
                return $"{type.Name}.{name}";
            }
        }

        return null;
    }

    /// <returns>Null for a type of another assembly.</returns>
    private static string? FindTypeName(MetadataReader metadata, TypeReferenceHandle handle, AssemblyReferenceHandle api)
    {
        var type = metadata.GetTypeReference(handle);
        var name = metadata.GetString(type.Name);
        if (type.ResolutionScope.Kind == HandleKind.TypeReference)
        {
            var outerName = FindTypeName(metadata, (TypeReferenceHandle)type.ResolutionScope, api);
            return outerName is null ? null : $"{outerName}+{name}";
        }

        return type.ResolutionScope == api ? $"{metadata.GetString(type.Namespace)}.{name}" : null;
    }
}
