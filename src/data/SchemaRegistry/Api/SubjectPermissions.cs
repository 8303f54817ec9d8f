using System.Collections.Immutable;
using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.Schemas;
using Milena.Security;

namespace Milena.SchemaRegistry.Api;

/// <summary>
/// What authenticated clients may do with subjects. A client that may read or write a topic may see the schemas of its
/// records.
/// </summary>
/// <remarks>
/// Kafka's ACLs have no resource type for subjects, so the ACLs of the subject's topic apply. The cluster's ACLs apply
/// to settings that belong to no single subject.
/// </remarks>
internal static class SubjectPermissions
{
    /// <summary>The suffixes that Confluent's serializers append to a topic's name to form a subject.</summary>
    private static readonly string[] SubjectSuffixes = ["-key", "-value"];

    /// <param name="subject">A subject or a level of settings; null for the whole registry.</param>
    public static Resource GetAclResource(string? subject)
    {
        if (subject is null || SubjectName.WithoutContext(subject) is not { Length: > 0 } name)
        {
            return Resource.Cluster;
        }

        foreach (var suffix in SubjectSuffixes)
        {
            if (name.Length > suffix.Length && name.EndsWith(suffix, StringComparison.Ordinal))
            {
                return Resource.Topic(name[..^suffix.Length]);
            }
        }

        return Resource.Topic(name);
    }

    /// <inheritdoc cref="GetAclResource" path="/param"/>
    /// <exception cref="RejectedException">The client is denied the operation on the subject.</exception>
    public static void Require(this HttpContext context, Operation operation, string? subject)
    {
        if (context.Caller() is not null)
        {
            context.Require(operation, GetAclResource(subject));
        }
    }

    public static bool MaySee(this HttpContext context, string subject) =>
        context.Caller() is not { } caller || caller.MaySee(subject);

    public static bool MaySee(this HttpCaller caller, string subject) =>
        caller.WouldAllow(Operation.Describe, GetAclResource(subject));

    /// <summary>Filters the versions that share a schema id to those whose subject the client may see.</summary>
    /// <exception cref="RejectedException">The client may see none of them.</exception>
    public static ImmutableList<SchemaVersion> FilterVisibleVersions(
        this HttpContext context, ImmutableList<SchemaVersion> versions)
    {
        if (context.Caller() is not { } caller)
        {
            return versions;
        }

        var visible = versions.RemoveAll(version => !caller.MaySee(version.Subject));
        if (visible.Count <= 0)
        {
            throw new RejectedException(
                HttpAccess.Forbidden,
                $"{caller.Principal} is denied the operation {Operation.Describe} on every subject that has the schema {versions[0].Id}.");
        }

        return visible;
    }

    /// <summary>
    /// Checks that the client may see every referenced subject, because a schema reveals the schemas that it
    /// references.
    /// </summary>
    /// <exception cref="RejectedException">The request references a subject that the client may not see.</exception>
    public static SchemaRequest AuthorizeReferences(this HttpContext context, SchemaRequest request)
    {
        // Skip null references here. They are refused later, when the schema is parsed.
        foreach (var reference in (request.References ?? []).OfType<SchemaReference>())
        {
            context.Require(Operation.Describe, reference.Subject);
        }

        return request;
    }
}
