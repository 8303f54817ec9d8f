using System.Net;
using Amazon.Runtime;
using Milena.Connect.Api;

namespace Milena.Connectors.S3;

/// <summary>Translates a store's errors to plain messages, and decides which are retriable.</summary>
internal sealed class StoreErrors(string bucket, string store)
{
    public const string NoBucket = "NoSuchBucket";

    public string Where => $"The bucket '{bucket}' at {store}";

    /// <returns>Null for an error that the store did not cause.</returns>
    public ConnectException? Explain(Exception error) => error switch
    {
        AmazonServiceException { StatusCode: not 0 } answer => Explain(answer),
        AmazonServiceException or HttpRequestException or IOException or TimeoutException or OperationCanceledException =>
            new RetriableException($"{Where} cannot be reached: {Innermost(error).Message}", error),
        AmazonClientException => new ConnectException(
            $"{Where} needs credentials, and none are found: set {StoreConfig.KeyId} and {StoreConfig.Secret}. ({error.Message})", error),
        _ => null,
    };

    private ConnectException Explain(AmazonServiceException answer)
    {
        var said = $"{(int)answer.StatusCode} {answer.ErrorCode}: {answer.Message}";
        return (answer.ErrorCode, answer.StatusCode) switch
        {
            (NoBucket, _) => new ConnectException($"{Where} does not exist. Create it, or change {StoreConfig.Bucket}.", answer),
            ("SlowDown" or "Throttling" or "RequestLimitExceeded", _) or (_, HttpStatusCode.TooManyRequests) =>
                new RetriableException($"{Where} is overloaded and asks for a pause ({said})", answer),
            ("RequestTimeout" or "OperationAborted", _) or (_, HttpStatusCode.RequestTimeout)
                or (_, >= HttpStatusCode.InternalServerError and not HttpStatusCode.NotImplemented) =>
                new RetriableException($"{Where} has trouble ({said})", answer),
            ("NoSuchUpload", _) => new RetriableException($"{Where} has dropped an object that was being sent. It is sent again. ({said})", answer),
            ("AuthorizationHeaderMalformed" or "PermanentRedirect" or "IllegalLocationConstraintException", _)
                or (_, HttpStatusCode.MovedPermanently or HttpStatusCode.TemporaryRedirect) =>
                new ConnectException($"{Where} is in another region: set {StoreConfig.Region}. ({said})", answer),
            ("RequestTimeTooSkewed", _) => new ConnectException($"{Where} refuses requests because this machine's clock is wrong. ({said})", answer),
            ("InvalidAccessKeyId" or "SignatureDoesNotMatch" or "InvalidToken" or "ExpiredToken", _) =>
                new ConnectException($"{Where} does not take the credentials: check {StoreConfig.KeyId} and {StoreConfig.Secret}. ({said})", answer),
            (_, HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized) =>
                new ConnectException(
                    $"{Where} does not let these credentials write: they need s3:PutObject and s3:AbortMultipartUpload. ({said})", answer),
            _ => new ConnectException($"{Where} refuses: {said}", answer),
        };
    }

    private static Exception Innermost(Exception error)
    {
        while (error.InnerException is { } inner)
        {
            error = inner;
        }

        return error;
    }
}
