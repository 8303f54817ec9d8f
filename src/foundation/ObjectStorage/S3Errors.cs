using System.Net;
using Amazon.Runtime;

namespace Milena.ObjectStorage;

/// <summary>Says in plain words what errors of a bucket mean, and what to do.</summary>
internal sealed class S3Errors(S3Settings settings, S3SettingNames names)
{
    private readonly string _where = $"the bucket '{settings.Bucket}' at {settings.Url ?? $"Amazon S3 in {settings.Region}"}";

    /// <returns>Null for a cancelled request, and for errors that do not come from the store.</returns>
    public IOException? Explain(Exception error) => error switch
    {
        AmazonServiceException { ErrorCode: "NoSuchKey" } => new FileNotFoundException($"An object is missing in {_where}.", error),
        AmazonServiceException { StatusCode: not 0 } answer =>
            new IOException(
                $"{_where} answers {(int)answer.StatusCode} {answer.ErrorCode}: {answer.Message.TrimEnd('.')}.{RemedyFor(answer)}", error),
        AmazonServiceException or HttpRequestException or IOException or TimeoutException =>
            new IOException($"{_where} cannot be reached: {Innermost(error).Message}", error),
        // Omit a multi-line message, which only lists every place that was searched for credentials.
        AmazonClientException =>
            new IOException(
                $"{_where} needs credentials, and none are found: "
                    + $"{names.Credentials}.{(error.Message.Contains('\n', StringComparison.Ordinal) ? "" : $" ({error.Message})")}",
                error),
        _ => null,
    };

    public IOException Silence(TimeSpan patience, Exception error) =>
        new($"{_where} has not answered within {patience.TotalSeconds:0} seconds.", error);

    private string RemedyFor(AmazonServiceException answer) => (answer.ErrorCode, answer.StatusCode) switch
    {
        ("NoSuchBucket", _) => $" Create it, or change {names.Bucket}.",
        ("AuthorizationHeaderMalformed" or "PermanentRedirect" or "IllegalLocationConstraintException", _)
            or (_, HttpStatusCode.MovedPermanently or HttpStatusCode.TemporaryRedirect) =>
            $" Set {names.Region} to the bucket's region.",
        ("RequestTimeTooSkewed", _) => " Set this machine's clock.",
        ("InvalidAccessKeyId" or "SignatureDoesNotMatch" or "InvalidToken" or "ExpiredToken", _) => " Check the credentials.",
        (_, HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized) =>
            " The credentials need s3:ListBucket, s3:GetObject, s3:PutObject, s3:DeleteObject and s3:AbortMultipartUpload.",
        _ => "",
    };

    private static Exception Innermost(Exception error)
    {
        while (error.InnerException is { } inner)
        {
            error = inner;
        }

        return error;
    }
}
