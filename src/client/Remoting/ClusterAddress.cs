using System.Globalization;

namespace Milena.Remoting;

/// <summary>Where a node listens for Akka remoting, as a user writes it: <c>akka.tcp://SYSTEM@HOST:PORT</c>.</summary>
/// <param name="System">The name of the nodes' actor system; <c>milena</c> by default.</param>
internal sealed record ClusterAddress(string System, string Host, int Port)
{
    /// <summary>How an address for Akka remoting begins.</summary>
    public const string Scheme = "akka.tcp://";

    /// <summary>How the address of a node with <c>milena.cluster-tls</c> begins.</summary>
    public const string TlsScheme = "akka.ssl.tcp://";

    /// <summary>Whether the address begins with <see cref="TlsScheme"/>.</summary>
    public bool HasTls { get; init; }

    /// <summary>Whether the string looks like an Akka address. It may still be invalid.</summary>
    public static bool IsMeantBy(string text) =>
        text.StartsWith("akka", StringComparison.OrdinalIgnoreCase) && text.Contains("://", StringComparison.Ordinal);

    /// <summary>Reads an address such as <c>akka.tcp://milena@host:4053</c>.</summary>
    /// <exception cref="FormatException">The string is not a valid address.</exception>
    public static ClusterAddress Parse(string text)
    {
        var at = text.IndexOf('@');
        var colon = text.LastIndexOf(':');
        var hasTls = text.StartsWith(TlsScheme, StringComparison.OrdinalIgnoreCase);
        var scheme = hasTls ? TlsScheme : Scheme;
        var hasSystemName = text.StartsWith(scheme, StringComparison.OrdinalIgnoreCase) && at > scheme.Length;
        var hasHost = colon > at + 1;
        if (!hasSystemName || !hasHost || !TryParsePort(text.AsSpan(colon + 1).TrimEnd('/'), out var port))
        {
            throw new FormatException(
                $"'{text}' is no address of a node's Akka remoting, such as akka.tcp://milena@localhost:4053.");
        }

        return new ClusterAddress(System: text[scheme.Length..at], Host: text[(at + 1)..colon], port)
        {
            HasTls = hasTls,
        };
    }

    /// <summary>The address as it is parsed: <c>akka.tcp://milena@host:4053</c>.</summary>
    public override string ToString() => $"{(HasTls ? TlsScheme : Scheme)}{System}@{Host}:{Port}";

    private static bool TryParsePort(ReadOnlySpan<char> text, out int port) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out port)
        && port is > 0 and <= ushort.MaxValue;
}
