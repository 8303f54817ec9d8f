using System.Buffers;
using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Syslog;

namespace Milena.Connectors.Tests.Syslog;

public class SyslogParserTests
{
    private static readonly DateTimeOffset Received = new(2024, 6, 15, 12, 0, 7, TimeSpan.Zero);

    /// <summary>Its clocks are two hours ahead of UTC in all seasons.</summary>
    private static readonly SyslogParser Parser =
        new(TimeZoneInfo.CreateCustomTimeZone("there", TimeSpan.FromHours(2), "there", "there"));

    [Theory]
    // The examples of RFC 3164 and RFC 5424.
    [InlineData(
        "<34>Oct 11 22:14:15 mymachine su: 'su root' failed for lonvick on /dev/pts/8",
        "RFC3164|4.2|2023-10-11T20:14:15|mymachine|su||'su root' failed for lonvick on /dev/pts/8")]
    [InlineData(
        "<165>1 2003-10-11T22:14:15.003Z mymachine.example.com evntslog - ID47 [e@1 iut=\"3\"][p@1 class=\"a\\\"\\]b\"] \uFEFFAn event",
        "RFC5424|20.5|2003-10-11T22:14:15|mymachine.example.com|evntslog||An event|ID47|e@1:iut=3 p@1:class=a\"]b")]
    [InlineData(
        "<165>1 2003-08-24T05:14:15.000003-07:00 192.0.2.1 myproc 8710 - - %% It's time",
        "RFC5424|20.5|2003-08-24T12:14:15|192.0.2.1|myproc|8710|%% It's time")]
    [InlineData("<13>1 - - - - - -", "RFC5424|1.5|||||")]
    [InlineData("<13>1 2024-06-15T12:00:00Z h a - - [broken text", "RFC5424|1.5|2024-06-15T12:00:00|h|a||[broken text")]
    // Switches, firewalls and programs.
    [InlineData(
        "<189>29: *Mar  1 18:46:11.123 UTC: %SYS-5-CONFIG_I: Configured from console",
        "RFC3164|23.5|2024-03-01T18:46:11||%SYS-5-CONFIG_I||Configured from console")]
    [InlineData(
        "<189>29: core1: Jun 15 13:46:11 CEST: %LINK-3-UPDOWN: Interface up",
        "RFC3164|23.5|2024-06-15T11:46:11|core1|%LINK-3-UPDOWN||Interface up")]
    [InlineData(
        "<166>Jan 05 2023 10:15:32 fw01 : %ASA-6-302013: Built inbound TCP",
        "RFC3164|20.6|2023-01-05T08:15:32|fw01|%ASA-6-302013||Built inbound TCP")]
    [InlineData("<166>%ASA-6-302013: Built inbound TCP", "RFC3164|20.6|||%ASA-6-302013||Built inbound TCP")]
    [InlineData(
        "<30>2024-06-15T13:59:59.123456789+02:00 web nginx[12]: x: y",
        "RFC3164|3.6|2024-06-15T11:59:59|web|nginx|12|x: y")]
    [InlineData("<30>2024-06-15 13:59:59,5 web nginx: x", "RFC3164|3.6|2024-06-15T11:59:59|web|nginx||x")]
    [InlineData(
        "<78>Jun 15 13:59:59 CRON[12]: (root) CMD (x)", "RFC3164|9.6|2024-06-15T11:59:59||CRON|12|(root) CMD (x)")]
    [InlineData(
        "<189>date=2024-06-15 time=12:00:00 devname=\"FG\"",
        "RFC3164|23.5|||||date=2024-06-15 time=12:00:00 devname=\"FG\"")]
    [InlineData(
        "<30>system,info,account user admin logged in", "RFC3164|3.6|||||system,info,account user admin logged in")]
    [InlineData("Jun 15 13:59:59 web sshd[3]: no priority", "RFC3164|.|2024-06-15T11:59:59|web|sshd|3|no priority")]
    [InlineData(
        "<13>Jun 15 13:59:59 web java: line 1\n  at line 2\r\n",
        "RFC3164|1.5|2024-06-15T11:59:59|web|java||line 1\n  at line 2")]
    [InlineData("<13>Feb 29 13:59:59 web a: x", "RFC3164|1.5|2024-02-29T11:59:59|web|a||x")]
    // No syslog.
    [InlineData("hello world", "UNKNOWN|.|||||hello world")]
    [InlineData("<999>hello: world", "UNKNOWN|.|||||<999>hello: world")]
    [InlineData("<13>", "RFC3164|1.5|||||")]
    [InlineData("", "UNKNOWN|.|||||")]
    [InlineData("<13>Jun 45 99:59:59 web a: x", "RFC3164|1.5|||||Jun 45 99:59:59 web a: x")]
    [InlineData("<13>Jun 15 0000 10:00:00 web a: x", "RFC3164|1.5|||||Jun 15 0000 10:00:00 web a: x")]
    [InlineData("<13>Jan 01 0001 00:00:00 web a: x", "RFC3164|1.5|||||Jan 01 0001 00:00:00 web a: x")]
    public void Messages_are_read_as_devices_send_them(string text, string expected)
    {
        var value = Parser.Parse(Encoding.UTF8.GetBytes(text), Received).ToStruct("10.0.0.1", Received);

        value.Validate();
        Assert.Equal(expected, Describe(value));
        Assert.Equal(text.TrimEnd('\r', '\n'), value["rawMessage"]);
    }

    [Fact]
    public void Security_events_have_their_fields()
    {
        var value = Parser.Parse(
            "<14>Jun 15 14:00:00 fw CEF:0|Vendor|Pro\\|duct|1.0|100|worm \\\\ stopped|10|src=10.0.0.1 msg=a b\\=c\\nd cs1Label=Rule dst=2.1.2.2 "u8,
            Received).ToStruct("10.0.0.1",
            Received);

        Assert.Equal(
            ["CEF", "fw", "Vendor", "Pro|duct", "1.0", "100", "worm \\ stopped", "10"],
            new[]
            {
                "type", "host", "deviceVendor", "deviceProduct", "deviceVersion", "deviceEventClassId", "name",
                "severity"
            }.Select(field => value[field]));
        Assert.Equal(
            ["src=10.0.0.1", "msg=a b=c\nd", "cs1Label=Rule", "dst=2.1.2.2"],
            ((IReadOnlyDictionary<object, object?>)value["extension"]!).Select(pair => $"{pair.Key}={pair.Value}"));
    }

    [Theory]
    [InlineData("2024-01-01T00:30:00Z", "Dec 31 23:59:59", "2023-12-31T21:59:59")]
    [InlineData("2023-12-31T23:30:00Z", "Jan  1 01:30:00", "2023-12-31T23:30:00")]
    public void A_year_that_is_missing_is_the_last_that_fits(string received, string time, string expected)
    {
        var message = Parser.Parse(
            Encoding.UTF8.GetBytes($"<13>{time} web a: x"),
            DateTimeOffset.Parse(received, System.Globalization.CultureInfo.InvariantCulture));

        Assert.Equal(expected, message.Date!.Value.UtcDateTime.ToString("s"));
    }

    [Fact]
    public void Texts_in_other_characters_are_read()
    {
        Assert.Equal("Größe", Parser.Parse([.. "<13>Gr"u8, 0xF6, 0xDF, (byte)'e'], Received).Message);
        Assert.Equal("Größe", Parser.Parse([0xEF, 0xBB, 0xBF, .. "<13>Größe"u8], Received).Message);
        Assert.Equal("Gr", Parser.Parse([.. "<13>Gr"u8, 0xC3], Received).Message);
    }

    [Theory]
    [InlineData("<٣>x")]
    [InlineData("<1>1٣ - - - - - - x")]
    [InlineData("<1>Jun ٣ 12:00:00 x")]
    [InlineData("<1>Jun 3 202٣ 12:00:00 x")]
    [InlineData("<1>0001-01-01T00:00:00 x")]
    public void A_message_with_an_unreadable_number_or_time_is_kept_without_a_date(string text) =>
        Assert.Null(Parser.Parse(Encoding.UTF8.GetBytes(text), Received).Date);

    [Theory]
    [InlineData("<13>a\n<13>b\r\n<13>c", "<13>a;<13>b\r;<13>c")]
    [InlineData("5 <13>a6 <13>b\n12 <13>c\nd: efg", "<13>a;<13>b\n;<13>c\nd: efg")]
    [InlineData("2024-06-15 a\n12 apples\n7\n", "2024-06-15 a;12 apples;7")]
    [InlineData("<13>a\0<13>b\0", "<13>a;<13>b")]
    [InlineData("50 <13>cut off", "<13>cut off")]
    public void Streams_are_divided_into_messages_however_they_arrive(string stream, string expected)
    {
        var bytes = Encoding.UTF8.GetBytes(stream);
        for (var step = 1; step <= bytes.Length; step++)
        {
            var messages = new List<string>();
            var taken = 0;
            var end = 0;
            do
            {
                end = Math.Min(end + step, bytes.Length);
                var rest = new ReadOnlySequence<byte>(bytes, taken, end - taken);
                while (Framing.TryRead(ref rest, end == bytes.Length, out var message))
                {
                    messages.Add(Encoding.UTF8.GetString(message));
                }

                taken = end - (int)rest.Length;
            }
            while (end < bytes.Length);

            Assert.Equal(expected, string.Join(';', messages));
        }
    }

    /// <summary>Includes the time only if the message has one of its own.</summary>
    private static string Describe(Struct value)
    {
        var date = (DateTime)value["date"]!;
        var line = string.Join(
            '|', value["type"], $"{value["facility"]}.{value["level"]}",
            date == Received.UtcDateTime ? "" : date.ToString("s"), value["host"],
            value["tag"] ?? value["appName"], value["processId"], value["message"]);
        if (value["messageId"] is string id)
        {
            line = $"{line}|{id}";
        }

        if (value["structuredData"] is not IReadOnlyDictionary<object, object?> data)
        {
            return line;
        }

        var elements = data.Select(element =>
        {
            var parameters = (IReadOnlyDictionary<object, object?>)element.Value!;
            return $"{element.Key}:{string.Join(',', parameters.Select(pair => $"{pair.Key}={pair.Value}"))}";
        });
        return $"{line}|{string.Join(' ', elements)}";
    }
}
