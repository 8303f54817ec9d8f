using System.Text;
using Milena.Security.Authentication;

namespace Milena.Foundation.Tests.Security;

/// <summary>Helpers that run a SASL exchange with strings instead of bytes.</summary>
internal static class Login
{
    public static IExchange Begin(this IMechanism mechanism) =>
        mechanism.Begin(new ClientOrigin("CLIENTS", "127.0.0.1"));

    public static async Task<ExchangeStep> SendTextAsync(this IExchange exchange, string message) =>
        await exchange.NextAsync(Encoding.UTF8.GetBytes(message), CancellationToken.None);

    public static string Text(this ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
