using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Milena.Schemas.Rules;

/// <summary>
/// The validators that Confluent's clients add to CEL: for email addresses, host names, IP addresses, URIs and UUIDs.
/// </summary>
/// <remarks>
/// .NET's parsers alone are too lenient: they accept partial addresses, paths, and numbers in other notations.
/// </remarks>
internal static partial class CelFormats
{
    private const int MaxHostLength = 253;
    private const int MaxMailboxLength = 64;

    private static readonly IdnMapping Idn = new();

    public static Dictionary<string, Func<object?[], object?>> Functions { get; } = new()
    {
        ["isEmail"] = CreateValidator(IsEmail),
        ["isHostname"] = CreateValidator(IsHost),
        ["isIpv4"] = CreateValidator(static text =>
            IPAddress.TryParse(text, out var address)
                && address.AddressFamily == AddressFamily.InterNetwork
                && address.ToString() == text),
        ["isIpv6"] = CreateValidator(IsIpv6),
        ["isUri"] = CreateValidator(static text => Scheme().IsMatch(text) && UriCharacters().IsMatch(text)),
        ["isUriRef"] = CreateValidator(UriCharacters().IsMatch),
        ["isUuid"] = CreateValidator(static text => Guid.TryParseExact(text, "D", out _)),
    };

    private static Func<object?[], object?> CreateValidator(Predicate<string> test) =>
        arguments => arguments is [string text] ? text.Length > 0 && test(text) : null;

    private static bool IsEmail(string text)
    {
        var at = text.LastIndexOf('@');
        if (at is < 1 or > MaxMailboxLength || !Mailbox().IsMatch(text[..at]))
        {
            return false;
        }

        if (text[(at + 1)..] is ['[', .. var address, ']'])
        {
            return IPAddress.TryParse(address, out _);
        }

        return text.IndexOf('.', at) > 0 && IsHost(text[(at + 1)..]);
    }

    private static bool IsHost(string text)
    {
        try
        {
            var name = Idn.GetAscii(text);
            return name.Length <= MaxHostLength && Host().IsMatch(name);
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    private static bool IsIpv6(string text) =>
        text.AsSpan().IndexOfAny('[', '%') < 0 && IPAddress.TryParse(text, out var address)
        && address.AddressFamily == AddressFamily.InterNetworkV6;

    /// <summary>
    /// Labels of letters, digits and hyphens. The last label must not be a number, which excludes IPv4 addresses.
    /// </summary>
    [GeneratedRegex(
        @"^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*(?![0-9]+\.?\z)[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.?\z",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Host();

    /// <summary>The local part of an email address: words separated by dots, or a quoted string.</summary>
    [GeneratedRegex(
        """^([^\s\p{Cc}()<>@,;:\\".\[\]]+(\.[^\s\p{Cc}()<>@,;:\\".\[\]]+)*|"[^"\p{Cc}]*")\z""",
        RegexOptions.CultureInvariant)]
    private static partial Regex Mailbox();

    [GeneratedRegex("^[a-z][a-z0-9+.-]*:.", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Scheme();

    [GeneratedRegex("""^([^\s\p{Cc}<>"{}|\\^`%]|%[0-9a-fA-F]{2})*\z""", RegexOptions.CultureInvariant)]
    private static partial Regex UriCharacters();
}
