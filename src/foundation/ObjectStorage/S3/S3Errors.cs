using System.Text.RegularExpressions;
using Amazon.Runtime;
using Amazon.Runtime.Internal;

namespace Milena.ObjectStorage;

/// <summary>Says in plain words what errors of a bucket mean, and what to do.</summary>
internal sealed partial class S3Errors(S3Settings settings, S3SettingNames names)
{
    private const string NoBucket = "NoSuchBucket";

    /// <summary>The bucket's region, if the store's response names it in a header or in its message.</summary>
    public static string? FindReportedRegion(StoreException error)
    {
        var response = error.InnerException as AmazonServiceException;
        var httpError = response?.InnerException as HttpErrorResponseException;
        var region = httpError?.Response?.GetHeaderValue("x-amz-bucket-region");
        if (string.IsNullOrEmpty(region))
        {
            region = ExpectedRegion().Match(response?.Message ?? "").Groups[1].Value;
        }

        // The name may become a part of a host name.
        var isDnsLabel = region.Length is > 0 and < 64
            && region.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '-');
        return isDnsLabel ? region : null;
    }

    /// <summary>
    /// Whether a wrong region may have caused the error. The region is part of the request signature. On Amazon S3, it
    /// also selects the endpoint, which a firewall may block.
    /// </summary>
    public bool MayBeCausedByWrongRegion(StoreException error)
    {
        var hasResponse = error.Status != 0;
        if (!hasResponse)
        {
            return error.IsTemporary && settings.Url is null;
        }

        return (int)error.Status is 301 or 307 or 400 or 401 or 403 && !error.IsTemporary;
    }

    public string DescribeBucket(string region) =>
        $"the bucket '{settings.Bucket}' at {settings.Url ?? $"Amazon S3 in {region}"}";

    /// <returns>Null for errors that do not come from the store.</returns>
    public IOException? TranslateError(string region, Exception error) => error switch
    {
        AmazonServiceException { ErrorCode: "NoSuchKey" } =>
            new FileNotFoundException($"An object is missing in {DescribeBucket(region)}.", error),
        AmazonServiceException { StatusCode: not 0 } response => CreateRejection(region, response),
        AmazonServiceException or HttpRequestException or IOException or TimeoutException
            or OperationCanceledException =>
            StoreException.Unreachable(DescribeBucket(region), error),
        AmazonClientException => CreateMissingCredentialsError(region, error),
        _ => null,
    };

    private StoreException CreateRejection(string region, AmazonServiceException response)
    {
        var (isTemporary, advice) = ClassifyError(response);
        var reason = response.Message.TrimEnd('.');
        var message =
            $"{DescribeBucket(region)} responds with {(int)response.StatusCode} {response.ErrorCode}: {reason}.{advice}";
        return new StoreException(message, isTemporary, response)
        {
            Status = response.StatusCode,
            IsBucketMissing = response.ErrorCode == NoBucket,
        };
    }

    private StoreException CreateMissingCredentialsError(string region, Exception error)
    {
        // Omit a multi-line message, which only lists every place that was searched for credentials.
        var detail = error.Message.Contains('\n', StringComparison.Ordinal) ? "" : $" ({error.Message})";
        var message = $"{DescribeBucket(region)} needs credentials, and none are found: {names.Credentials}.{detail}";
        return new StoreException(message, isTemporary: false, error);
    }

    private (bool IsTemporary, string Advice) ClassifyError(AmazonServiceException response) =>
        (response.ErrorCode, (int)response.StatusCode) switch
        {
            (NoBucket, _) => (false, $" Create it, or change {names.Bucket}."),
            ("SlowDown" or "Throttling" or "RequestLimitExceeded", _) or (_, 429) =>
                (true, " The store is overloaded."),
            ("RequestTimeout" or "OperationAborted" or "NoSuchUpload", _) or (_, 408 or (>= 500 and not 501)) =>
                (true, ""),
            ("BadDigest", _) => (true, " The bytes were damaged on their way."),
            ("AuthorizationHeaderMalformed" or "PermanentRedirect" or "IllegalLocationConstraintException", _)
                or (_, 301 or 307) =>
                (false, $" Set {names.Region} to the bucket's region."),
            ("RequestTimeTooSkewed", _) => (false, " Set this machine's clock."),
            ("InvalidAccessKeyId" or "SignatureDoesNotMatch" or "InvalidToken" or "ExpiredToken", _) =>
                (false, $" Check the credentials: {names.Credentials}."),
            (_, 401 or 403) => (false, $" The credentials need {names.Rights}."),
            _ => (false, ""),
        };

    [GeneratedRegex("region .*is wrong; expecting '([^']+)'")]
    private static partial Regex ExpectedRegion();
}
