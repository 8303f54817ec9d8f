using System.Globalization;

namespace Milena.Remoting;

/// <summary>Where a node listens for Akka remoting, as a user writes it: <c>akka.tcp://SYSTEM@HOST:PORT</c>.</summary>
/// <param name="System">The name of the nodes' actor system; <c>milena</c> by default.</param>
public sealed record ClusterAddress(string System, string Host, int Port)
{
    /// <summary>How an address for Akka remoting begins.</summary>
    public const string Scheme = "akka.tcp://";

    /// <summary>Whether the string looks like an Akka address. It may still be invalid.</summary>
    public static bool IsMeantBy(string text) =>
        text.StartsWith("akka", StringComparison.OrdinalIgnoreCase) && text.Contains("://", StringComparison.Ordinal);

    /// <summary>Reads an address such as <c>akka.tcp://milena@host:4053</c>.</summary>
    /// <exception cref="FormatException">The string is not a valid address.</exception>
    public static ClusterAddress Parse(string text)
    {
        var at = text.IndexOf('@');
        var colon = text.LastIndexOf(':');
        return text.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            && at > Scheme.Length
            && colon > at + 1
            && int.TryParse(text.AsSpan(colon + 1).TrimEnd('/'), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= ushort.MaxValue
                ? new ClusterAddress(text[Scheme.Length..at], text[(at + 1)..colon], port)
                : throw new FormatException($"'{text}' is no address of a node's Akka remoting, such as akka.tcp://milena@localhost:4053.");
    }

    /// <summary>The address as it is parsed: <c>akka.tcp://milena@host:4053</c>.</summary>
    public override string ToString() => $"{Scheme}{System}@{Host}:{Port}";
}
