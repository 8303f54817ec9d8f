namespace Milena.Support;

/// <summary>How tests start Java programs.</summary>
public static class QuickJava
{
    /// <summary>Most run for seconds: the optimizing compiler and a collector with many threads would cost them more than they bring.</summary>
    public static IReadOnlyList<string> Options { get; } = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];
}
