namespace Milena.Connectors.Http;

/// <summary>Describes why a service is unreachable. The text is shown in the connector's status.</summary>
internal static class Reasons
{
    public static string Describe(HttpRequestException error, string host) => error.HttpRequestError switch
    {
        HttpRequestError.NameResolutionError => $"the name {host} is unknown.",
        HttpRequestError.SecureConnectionError =>
            $"no encrypted connection is possible: {error.GetBaseException().Message}",
        HttpRequestError.ResponseEnded => "it closes the connection without a response.",
        HttpRequestError.InvalidResponse => $"it does not speak HTTP: {error.GetBaseException().Message}",
        _ => error.GetBaseException().Message,
    };
}
