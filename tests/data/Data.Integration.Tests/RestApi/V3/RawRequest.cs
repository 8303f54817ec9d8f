using System.Net.Sockets;
using System.Text;
using Milena.Support;

namespace Milena.Data.Integration.Tests.RestApi.V3;

/// <summary>
/// A raw HTTP request whose body can be sent in chunks while the response is being read. <see cref="HttpClient"/> reads
/// the response only after it has sent the whole body.
/// </summary>
internal sealed class RawRequest : IDisposable
{
    private readonly TcpClient _connection = new();
    private StreamReader _reader = null!;

    public static async Task<RawRequest> OpenAsync(
        RestInTest rest, string path, string method = "POST", string headers = "Transfer-Encoding: chunked\r\n")
    {
        var request = new RawRequest();
        await request._connection.ConnectAsync(rest.Http.BaseAddress!.Host, rest.Http.BaseAddress.Port);
        request._reader = new StreamReader(request._connection.GetStream(), Encoding.UTF8);
        await request.SendAsync($"{method} {path} HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n");
        return request;
    }

    public Task SendChunkAsync(string text) => SendAsync($"{Encoding.UTF8.GetByteCount(text):x}\r\n{text}\r\n");

    /// <summary>Returns the next matching line of the raw response, which includes headers and chunk sizes.</summary>
    public async Task<string> ReadLineAsync(Func<string, bool> predicate)
    {
        while (true)
        {
            var line = await _reader.ReadLineAsync().InTime() ?? throw new IOException("The connection was closed.");
            if (predicate(line))
            {
                return line;
            }
        }
    }

    public void Dispose() => _connection.Dispose();

    public async Task SendAsync(string text) => await _connection.GetStream().WriteAsync(Encoding.UTF8.GetBytes(text));
}
