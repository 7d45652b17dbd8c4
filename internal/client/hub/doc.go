// Package hub finds the folder of a model that is named as on Hugging Face, such as
// Qwen/Qwen3-0.6B or Qwen/Qwen3-0.6B@REVISION. It downloads the files that are missing.
// [OpenDataset] does the same for a data set.
//
// Invariants:
//
//  1. A folder that exists is used as it is. A model that is complete in the cache needs no
//     request.
//  2. The cache is the one of the Python libraries: both find what the other has downloaded.
//  3. A file appears in the cache only after its hash was checked. A download that stopped
//     continues where it was.
//  4. All files of a folder are from one commit.
//  5. Any number of processes can ask for the same model at the same time.
//  6. The user's token is only sent to the hub, and no error contains it.
//
// An example:
//
//	folder, err := hub.Tokenizer(ctx, "Qwen/Qwen3-0.6B", os.Stderr, nil)
//	if err != nil {
//		return err
//	}
//	chat, err := render.Load(folder, render.Options{})
//
// These environment variables have the same meaning as in Python: HF_HOME, HF_HUB_CACHE,
// HF_ENDPOINT, HF_TOKEN, HF_TOKEN_PATH, HF_HUB_OFFLINE, HF_HUB_DISABLE_IMPLICIT_TOKEN, and
// their older names.
//
// The package does not look for newer versions of a model in the cache, and it does not
// delete anything from the cache. It does not renew a login that has expired.
package hub
