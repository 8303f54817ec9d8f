namespace Milena.MultiNode.Tests.Specs.Kit;

/// <summary>One participant of a spec.</summary>
/// <param name="NodeId">The id of the role's node; null for a role that is only a client.</param>
public sealed record RoleName(string Name, int? NodeId = null)
{
    public override string ToString() => Name;
}
