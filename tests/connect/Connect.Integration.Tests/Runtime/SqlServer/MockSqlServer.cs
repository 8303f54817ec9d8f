using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime.SqlServer;

/// <summary>
/// Implements just enough of SQL Server's protocol (MS-TDS 7.4) for Microsoft's driver to insert into a table with one
/// text column, <c>name</c>. A value such as <c>good7;</c> is accepted as row 7, and <c>bad7;</c> is rejected. Each
/// error rolls back the transaction and ends the request, as a failed conversion does.
/// </summary>
internal sealed partial class MockSqlServer : IDisposable
{
    public const int ConversionFailed = 245;

    /// <summary>A pseudo error number that makes the server drop the connection.</summary>
    public const int Disconnect = -1;

    private const int HeaderBytes = 8;
    private const byte Done = 0xFD;
    private const byte DoneProcedure = 0xFE;
    private const ushort DoneMoreFlag = 1;
    private const ushort DoneErrorFlag = 2;
    private const byte TransactionBegun = 8;
    private const byte TransactionCommitted = 9;
    private const byte TransactionRolledBack = 10;

    private static readonly byte[] Collation = [9, 4, 0xD0, 0, 0x34];
    private static readonly byte[] TransactionId = [8, 1, 0, 0, 0, 0, 0, 0, 0];

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private volatile int _error;

    public MockSqlServer()
    {
        _listener.Start();
        _ = AcceptAsync();
    }

    public string Url =>
        $"jdbc:sqlserver://{_listener.LocalEndpoint};databaseName=shop;encrypt=false;user=sink;password=secret;loginTimeout=600";

    /// <summary>The numbers of the rows that are committed.</summary>
    public Recorded<int> Rows { get; } = [];

    /// <summary>The error numbers returned for inserts so far.</summary>
    public Recorded<int> Errors { get; } = [];

    /// <summary>The error number to return for every insert, or 0 for none.</summary>
    public int Error
    {
        set => _error = value;
    }

    public void Dispose() => _listener.Dispose();

    private static byte[] EncodeNumber(long value, int bytes) => BitConverter.GetBytes(value)[..bytes];

    private static byte[] EncodeText(string text, int lengthBytes = 1) =>
        [.. EncodeNumber(text.Length, lengthBytes), .. Encoding.Unicode.GetBytes(text)];

    private static byte[] EncodeToken(byte type, byte[] body) => [type, .. EncodeNumber(body.Length, 2), .. body];

    private static byte[] EncodeDone(byte type = Done, int status = 0) =>
        [type, .. EncodeNumber(status, 4), .. EncodeNumber(0, 8)];

    private static byte[] EncodeEnvChange(byte[] body) => EncodeToken(0xE3, body);

    /// <summary>The result of the dialect's query for columns: name, type, four flags, and no code page.</summary>
    private static byte[] EncodeColumns()
    {
        // Types: 0xE7 is NVARCHAR and 0x26 is INTN. Tokens: 0x81 is COLMETADATA, 0xD1 is ROW and 0xFF is DONEINPROC.
        byte[] text = [0, 0, 0, 0, 1, 0, 0xE7, 0, 1, .. Collation, 0];
        byte[] number = [0, 0, 0, 0, 1, 0, 0x26, 1, 0];
        return
        [
            0x81, 7, 0, .. text, .. text, .. number, .. number, .. number, .. number, .. number,
            0xD1, 8, 0, .. Encoding.Unicode.GetBytes("name"), 16, 0, .. Encoding.Unicode.GetBytes("nvarchar"), 1, 1, 1,
            0, 1, 0, 1, 0, 0,
            .. EncodeDone(0xFF, DoneMoreFlag), .. EncodeDone(DoneProcedure),
        ];
    }

    [GeneratedRegex("(good|bad)([0-9]+);")]
    private static partial Regex Name();

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptTcpClientAsync());
        }
    }

    private async Task ServeAsync(TcpClient client)
    {
        await using var stream = new NetworkStream(client.Client, ownsSocket: true);
        var uncommitted = new List<int>();
        var header = new byte[HeaderBytes];
        var request = new List<byte>();
        while (await stream.ReadAtLeastAsync(header, HeaderBytes, throwOnEndOfStream: false) == HeaderBytes)
        {
            var packet = new byte[BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(2)) - HeaderBytes];
            await stream.ReadExactlyAsync(packet);
            request.AddRange(packet);
            // Bit 0 of the status byte marks the last packet of a message.
            if ((header[1] & 1) == 0)
            {
                continue;
            }

            if (Respond(header[0], [.. request], uncommitted) is not { } response)
            {
                return;
            }

            request.Clear();
            byte[] reply = [4, 1, 0, 0, 0, 0, 1, 0, .. response];
            BinaryPrimitives.WriteUInt16BigEndian(reply.AsSpan(2), (ushort)reply.Length);
            await stream.WriteAsync(reply);
        }
    }

    /// <returns>At most one packet; null to close the connection.</returns>
    private byte[]? Respond(byte type, byte[] request, List<int> uncommitted) => type switch
    {
        // Pre-login: version 16, without encryption.
        0x12 => [0, 0, 11, 0, 6, 1, 0, 17, 0, 1, 0xFF, 16, 0, 0, 0, 0, 0, 2],
        // Login: the collation, then a LOGINACK token.
        0x10 =>
        [
            .. EncodeEnvChange([7, 5, .. Collation, 0]),
            .. EncodeToken(0xAD, [1, 0x74, 0, 0, 4, .. EncodeText("mock"), 16, 0, 0, 0]),
            .. EncodeDone(),
        ],
        0x0E => HandleTransactionRequest(request[BitConverter.ToInt32(request)], uncommitted),
        0x03 => HandleRpcRequest(
            Encoding.Latin1.GetString(request).Replace("\0", "", StringComparison.Ordinal), uncommitted),
        _ => EncodeDone(),
    };

    private byte[] HandleTransactionRequest(byte operation, List<int> uncommitted)
    {
        const byte Begin = 5;
        const byte Commit = 7;
        if (operation == Commit)
        {
            uncommitted.ForEach(Rows.Add);
        }

        uncommitted.Clear();
        byte[] change = operation switch
        {
            Begin => [TransactionBegun, .. TransactionId, 0],
            Commit => [TransactionCommitted, 0, .. TransactionId],
            _ => [TransactionRolledBack, 0, .. TransactionId],
        };
        return [.. EncodeEnvChange(change), .. EncodeDone()];
    }

    /// <param name="calls">The request with zero bytes removed, so that its UTF-16 strings can be searched.</param>
    private byte[]? HandleRpcRequest(string calls, List<int> uncommitted)
    {
        if (calls.Contains("sys.columns", StringComparison.Ordinal))
        {
            return EncodeColumns();
        }

        var names = Name().Matches(calls);
        var error = _error;
        if (error == 0 && names.Any(name => name.Groups[1].Value == "bad"))
        {
            error = ConversionFailed;
        }

        var errorFlag = error == 0 ? 0 : DoneErrorFlag;
        var doneTokens = names.SelectMany((_, index) =>
        {
            var moreFlags = index < names.Count - 1 ? 0x80 | DoneMoreFlag : 0;
            return EncodeDone(DoneProcedure, moreFlags | errorFlag);
        });
        if (error == 0)
        {
            uncommitted.AddRange(names.Select(name => int.Parse(name.Groups[2].Value, CultureInfo.InvariantCulture)));
            return [.. doneTokens];
        }

        uncommitted.Clear();
        Errors.Add(error);
        var message = EncodeToken(
            0xAA, [.. EncodeNumber(error, 4), 1, 16, .. EncodeText($"Error {error}.", 2), 0, 0, .. EncodeNumber(1, 4)]);
        return error == Disconnect
            ? null
            : [.. message, .. EncodeEnvChange([TransactionRolledBack, 0, .. TransactionId]), .. doneTokens];
    }
}
