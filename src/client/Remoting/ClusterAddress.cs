using System.Globalization;

namespace Milena.Remoting;

/// <summary>Where a node listens for Akka remoting, as a user writes it: <c>akka.tcp://SYSTEM@HOST:PORT</c>.</summary>
/// <param name="System">The name of the nodes' actor system, which is <c>milena</c> unless somebody has changed it.</param>
public sealed record ClusterAddress(string System, string Host, int Port)
{
    public const string Scheme = "akka.tcp://";

    /// <summary>Whether the text is meant to be such an address, right or wrong.</summary>
    public static bool IsMeantBy(string text) => text.StartsWith("akka", StringComparison.OrdinalIgnoreCase) && text.Contains("://", StringComparison.Ordinal);

    /// <exception cref="FormatException">The text is no such address.</exception>
    public static ClusterAddress Parse(string text)
    {
        var (at, colon) = (text.IndexOf('@'), text.LastIndexOf(':'));
        return text.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            && at > Scheme.Length
            && colon > at + 1
            && int.TryParse(text.AsSpan(colon + 1).TrimEnd('/'), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= ushort.MaxValue
                ? new ClusterAddress(text[Scheme.Length..at], text[(at + 1)..colon], port)
                : throw new FormatException($"'{text}' is no address of a node's Akka remoting, such as akka.tcp://milena@localhost:4053.");
    }

    public override string ToString() => $"{Scheme}{System}@{Host}:{Port}";
}
