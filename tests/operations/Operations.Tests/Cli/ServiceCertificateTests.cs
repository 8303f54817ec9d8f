using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Milena.Commands;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

/// <summary>A service with a certificate that the system does not trust.</summary>
public sealed class ServiceCertificateTests : IDisposable
{
    private readonly TestCertificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Theory]
    [InlineData(
        "",
        null,
        0,
        "CN=Test CA, which is not trusted here. If that is right, name the file with the issuer's certificate in ssl.truststore.location=FILE")]
    [InlineData(
        "ssl.truststore.location",
        "elsewhere.example.com",
        0,
        "is not for the host name '127.0.0.1'. Use a name that it is for: elsewhere.example.com.")]
    [InlineData("ssl.truststore.location", null, -400, "The server needs a new one")]
    [InlineData("ssl.truststore.location", null, 0, null)]
    [InlineData("ssl.ca.location", null, 0, null)]
    [InlineData("schema.registry.ssl.truststore.location", null, 0, null)]
    public async Task The_certificate_is_validated_with_the_configured_trust_store_and_failures_are_explained(
        string setting, string? host, int days, string? reason)
    {
        var config = _certificates.Write(
            "client.properties",
            setting.Length == 0
                ? ""
                : $"{setting}={_certificates.Authority.Replace("\\", "\\\\", StringComparison.Ordinal)}\n");
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var server = RespondAsync(listener, host, days);
        var run = await Run.OfAsync(
            ["schema", "subjects", "--registry", $"https://{listener.LocalEndpoint}", "--config", config]);
        await server;
        if (reason is null)
        {
            Assert.Equal("orders", run.Succeeded().Split('\n')[^2]);
        }
        else
        {
            Assert.Equal(ExitCodes.Unreachable, run.ExitCode);
            Assert.Contains(reason, run.Errors, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public async Task A_trust_store_may_be_joined_from_files_with_byte_order_marks(string encoding)
    {
        using var other = new TestCertificates("Other CA");
        var store = Path.Combine(_certificates.Folder, "joined.pem");
        var text = $"\uFEFF{await File.ReadAllTextAsync(other.Authority)}\n\uFEFF{await File.ReadAllTextAsync(_certificates.Authority)}";
        await File.WriteAllBytesAsync(store, Encoding.GetEncoding(encoding).GetBytes(text));
        var config = _certificates.Write("client.properties", $"ssl.truststore.location={store.Replace('\\', '/')}");
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var server = RespondAsync(listener, host: null, days: 0);
        (await Run.OfAsync(
            ["schema", "subjects", "--registry", $"https://{listener.LocalEndpoint}", "--config", config])).Succeeded();
        await server;
    }

    /// <summary>
    /// Accepts one TLS connection and, if the handshake succeeds, responds with a list of one subject.
    /// </summary>
    /// <param name="days">Shifts the certificate's validity period by this many days.</param>
    private async Task RespondAsync(TcpListener listener, string? host, int days)
    {
        using var certificate = _certificates.IssueForTls("CN=registry", DateTimeOffset.UtcNow.AddDays(days - 1), host);
        using var client = await listener.AcceptTcpClientAsync();
        await using var tls = new SslStream(client.GetStream());
        try
        {
            await tls.AuthenticateAsServerAsync(certificate);
            using var request = new StreamReader(tls, leaveOpen: true);
            while (await request.ReadLineAsync() is { Length: > 0 })
            {
            }

            await tls.WriteAsync(
                Encoding.ASCII.GetBytes(
                    "HTTP/1.1 200 OK\r\nContent-Length: 10\r\nConnection: close\r\n\r\n[\"orders\"]"));
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            // The client rejects the certificate. The test checks the client's error message.
        }
    }
}
