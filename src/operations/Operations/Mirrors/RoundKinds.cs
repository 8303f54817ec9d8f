namespace Milena.Operations.Mirrors;

/// <summary>
/// The kinds of rounds whose warnings mean that records do not arrive. Copiers report under these names.
/// </summary>
public static class RoundKinds
{
    public const string Topics = "topics";
    public const string Back = "back";
}
