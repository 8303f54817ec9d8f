namespace Milena.Operations.Mirrors;

/// <summary>
/// The status names of the topic copier and the failback copier. A warning from either means that records are not
/// copied.
/// </summary>
public static class RoundKinds
{
    public const string Topics = "topics";
    public const string Back = "back";
}
